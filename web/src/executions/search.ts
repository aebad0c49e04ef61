import type { Filter, Row } from "../api/executions.ts";
import { DEFAULT_POOL } from "../api/pools.ts";
import { GROUPS, type Group, isStatus, STATUSES, type Status } from "../api/status.ts";
import { clock, date, parseSpan } from "../time/format.ts";

/** The list's conditions as they are in its address. */
export interface ListSearch {
  /** Statuses, divided by commas. */
  status?: string;
  /** The beginning of an id. */
  id?: string;
  action?: string;
  user?: string;
  rule?: string;
  trigger?: string;
  pool?: string;
  host?: string;
  parent?: string;
  /** Text in parameters or error. */
  text?: string;
  /** A span, as `5m`. */
  over?: string;
  /** `yes`: also executions that others started. */
  tasks?: "yes";
  /** A span up to now, as `6h`, or a time in UTC. */
  since?: string;
  until?: string;
  /** Without it, the newest come first. */
  sort?: "longest";
}

/** What the page of the list has in its address. */
export interface ListAddress extends ListSearch {
  /** Id of the execution that is shown beside the list. */
  preview?: string;
}

/** Conditions that are shown as chips, with their names. */
export const FIELDS = {
  status: "Status",
  id: "ID",
  action: "Action",
  user: "User",
  rule: "Rule",
  trigger: "Trigger",
  pool: "Pool",
  host: "Host",
  parent: "Parent",
  text: "Contains",
  over: "Longer than",
} as const;

export type Field = keyof typeof FIELDS;

/** Fields of which a value can be left out, as `!core.local`. */
const NEGATABLE: ReadonlySet<Field> = new Set<Field>(["status", "action", "user", "rule", "trigger"]);

/** Returns the opposite condition; `null` if the server has none. */
export function negate(field: Field, value: string): string | null {
  if (value.startsWith("!")) return value.slice(1);
  return NEGATABLE.has(field) && !value.endsWith("*") ? `!${value}` : null;
}

/** Returns a time: that of a span before now, or an absolute one. */
function timeOf(text: string | undefined, now: number): number | undefined {
  if (!text) return undefined;
  const span = parseSpan(text);
  const at = span === null ? Date.parse(text) : now - span;
  return Number.isNaN(at) ? undefined : at;
}

/** Reads an address; what it doesn't know is left out. */
export function parseListSearch(search: Record<string, unknown>): ListSearch {
  const parsed: ListSearch = {};
  const text = (name: string): string => String(search[name] ?? "").trim();
  for (const field of Object.keys(FIELDS) as Field[]) {
    if (text(field)) parsed[field] = text(field);
  }
  const status = parsed.status ?? "";
  const known = status.replace(/^!/, "").split(",").filter(isStatus);
  if (known.length > 0) parsed.status = (status.startsWith("!") ? "!" : "") + known.join(",");
  else delete parsed.status;
  if (!ID_START.test(parsed.id ?? "")) delete parsed.id;
  if (parseSpan(parsed.over ?? "") === null) delete parsed.over;
  if (text("tasks") === "yes") parsed.tasks = "yes";
  if (text("sort") === "longest") parsed.sort = "longest";
  for (const name of ["since", "until"] as const) {
    if (timeOf(text(name), 0) !== undefined) parsed[name] = text(name);
  }
  return parsed;
}

export function parseListAddress(search: Record<string, unknown>): ListAddress {
  const preview = String(search.preview ?? "");
  return { ...parseListSearch(search), ...(/^[0-9a-f]{24}$/.test(preview) ? { preview } : {}) };
}

/** Returns the conditions of an address, without what else the page shows. */
export function conditionsOf({ preview: _, ...conditions }: ListAddress): ListSearch {
  return conditions;
}

/** What the server takes as the beginning of an id. */
export const ID_START = /^[0-9a-f]{8,24}$/;

export function statusesOf(search: ListSearch): Status[] {
  const { status = "" } = search;
  const named = status.replace(/^!/, "").split(",").filter(isStatus);
  return status.startsWith("!") ? STATUSES.filter(other => !named.includes(other)) : named;
}

export function toFilter(search: ListSearch, now: number): Filter {
  const statuses = statusesOf(search);
  return {
    status: statuses.length > 0 ? statuses : undefined,
    id: search.id,
    action: search.action,
    user: search.user,
    rule: search.rule,
    trigger: search.trigger,
    pool: search.pool,
    host: search.host,
    parent: search.parent,
    tasks: search.tasks === "yes",
    text: search.text,
    over: parseSpan(search.over ?? "") ?? undefined,
    after: timeOf(search.since, now),
    before: timeOf(search.until, now),
    longestFirst: search.sort === "longest",
  };
}

/** Returns the same conditions with times instead of spans, which show others the same even tomorrow. */
export function fixTimes(search: ListSearch, now: number): ListSearch {
  const fixed = { ...search };
  for (const name of ["since", "until"] as const) {
    const at = timeOf(search[name], now);
    if (at !== undefined) fixed[name] = new Date(at).toISOString();
  }
  if (search.since && !search.until) fixed.until = new Date(now).toISOString();
  return fixed;
}

/** The buttons above the list, each with the statuses that it selects. */
export const QUICK: { name: string; groups: Group[] }[] = [
  { name: "All", groups: [] },
  { name: "Running", groups: ["active"] },
  { name: "Waiting", groups: ["waiting"] },
  { name: "Needs approval", groups: ["asking"] },
  { name: "Failed", groups: ["failed"] },
];

export function statusText(groups: Group[]): string {
  return groups.flatMap(group => [...GROUPS[group]]).join(",");
}

/** Returns the fields with conditions that no button above the list shows. */
export function chipsOf(search: ListSearch): Field[] {
  const isQuick = QUICK.some(({ groups }) => statusText(groups) === (search.status ?? ""));
  const fields = Object.keys(FIELDS) as Field[];
  return fields.filter(field => search[field] && !(field === "status" && isQuick));
}

export const RANGES: [span: string, name: string][] = [
  ["15m", "Last 15 minutes"],
  ["1h", "Last hour"],
  ["6h", "Last 6 hours"],
  ["1d", "Last 24 hours"],
  ["7d", "Last 7 days"],
];

/** Returns a range of times that isn't in `RANGES` in words, in the zone; `null` for the others and for none. */
export function otherRange({ since, until }: ListSearch, zone: string): string | null {
  if (!until && (!since || RANGES.some(([span]) => span === since))) return null;
  const text = (time: string): string => {
    const at = Date.parse(time);
    return parseSpan(time) === null ? `${date(at, zone)} ${clock(at, zone).slice(0, 5)}` : `${time} ago`;
  };
  if (!until) return `Since ${text(since ?? "")}`;
  return since ? `${text(since)} to ${text(until)}` : `Until ${text(until)}`;
}

/** Returns `true` if an execution that the event stream names belongs to the top of the list. */
export function matches(filter: Filter, row: Row): boolean {
  const fits = (wanted: string | undefined, is: (value: string) => boolean): boolean =>
    !wanted || (wanted.startsWith("!") ? !is(wanted.slice(1)) : is(wanted));
  const withTasks = filter.tasks === true || filter.id !== undefined || filter.host !== undefined;
  return (
    !filter.longestFirst &&
    (!filter.id || row.id.startsWith(filter.id)) &&
    fits(filter.action, action =>
      action.endsWith("*") ? row.action.startsWith(action.slice(0, -1)) : row.action === action,
    ) &&
    (!filter.status || filter.status.includes(row.status)) &&
    fits(filter.user, user => row.user === user) &&
    fits(filter.rule, rule => row.rule === rule || row.rule?.split(".")[1] === rule) &&
    (!filter.pool || filter.pool === (row.pool ?? DEFAULT_POOL)) &&
    fits(filter.host?.toLowerCase(), host => (row.hosts ?? []).some(name => name.toLowerCase() === host)) &&
    // Events don't name the trigger's type.
    !filter.trigger &&
    (filter.parent ? row.parent === filter.parent : withTasks || row.parent === null) &&
    // Events don't say all that the server searches, and a new execution has not taken long.
    (!filter.text || row.about.toLowerCase().includes(filter.text.toLowerCase())) &&
    (!filter.over || (row.ended ?? 0) - row.started >= filter.over) &&
    (!filter.after || row.started > filter.after) &&
    (!filter.before || row.started < filter.before)
  );
}
