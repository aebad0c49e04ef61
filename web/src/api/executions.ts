import { randomName } from "../platform.ts";
import type { Status } from "../status/status.ts";
import * as older from "./older.ts";
import { type RawExecution, rowOfExecution } from "./raw.ts";
import { request, send } from "./request.ts";

/** What lists and timelines show of an execution. */
export interface Row {
  id: string;
  status: Status;
  /** Reference of the action. */
  action: string;
  isWorkflow: boolean;
  /** The parameters, as one short line. */
  about: string;
  /** First line of the error of a failed execution. */
  error: string | null;
  started: number;
  ended: number | null;
  user: string;
  /** Reference of the rule that started it. */
  rule: string | null;
  parent: string | null;
  /** Place in the parent workflow. */
  task: Task | null;
  /** Every status that it had, with the time. */
  phases: Phase[];
}

export interface Task {
  name: string;
  /** The same for all items and tries of one task instance. */
  instance: string;
  item: number | null;
}

export interface Phase {
  status: Status;
  at: number;
}

/**
 * The conditions of a list. Absent ones don't restrict it. Action, user, rule and trigger that begin with `!` are left
 * out.
 */
export interface Filter {
  status?: Status[] | undefined;
  /** The beginning of an id, at least 8 digits. */
  id?: string | undefined;
  action?: string | undefined;
  user?: string | undefined;
  rule?: string | undefined;
  trigger?: string | undefined;
  /** Only executions that this one started; without it those that no other started, unless `tasks` is set. */
  parent?: string | undefined;
  tasks?: boolean | undefined;
  after?: number | undefined;
  before?: number | undefined;
  /** Text in parameters or error. */
  text?: string | undefined;
  /** Only what took longer, or has been running for longer, in milliseconds. */
  over?: number | undefined;
  /** In the order of durations instead of start times. */
  longestFirst?: boolean | undefined;
}

export interface Page {
  rows: Row[];
  /** Number of matches on all pages; `null` if the server has to read them all to know. */
  total: number | null;
  /** The `after` of the next page; `null` after the last. */
  next: string | null;
}

/** A row as the server sends it. */
export interface RowBody {
  id: string;
  status: Status;
  action: string;
  is_workflow: boolean;
  about: string;
  error: string | null;
  start_timestamp: string;
  end_timestamp: string | null;
  user: string;
  rule: string | null;
  parent: string | null;
  task: Task | null;
  log: { status: Status; timestamp: string }[];
}

/** Returns the row of an event of the stream. Nodes that are one release older send whole executions. */
export function rowOfEvent(body: RowBody | RawExecution): Row {
  return "is_workflow" in body ? rowOf(body) : rowOfExecution(body);
}

export function rowOf(body: RowBody): Row {
  return {
    id: body.id,
    status: body.status,
    action: body.action,
    isWorkflow: body.is_workflow,
    about: body.about,
    error: body.error,
    started: Date.parse(body.start_timestamp),
    ended: body.end_timestamp === null ? null : Date.parse(body.end_timestamp),
    user: body.user,
    rule: body.rule,
    parent: body.parent,
    task: body.task,
    phases: body.log.map(entry => ({ status: entry.status, at: Date.parse(entry.timestamp) })),
  };
}

const PATH = "/api/v1/executions";
const ID_LENGTH = 24;
export const PAGE_SIZE = 100;

/** Returns the query parameters that the server's list knows. */
export function queryOf(filter: Filter): Record<string, string | undefined> {
  const time = (at: number | undefined): string | undefined => (at ? new Date(at).toISOString() : undefined);
  const values = {
    action: filter.action,
    user: filter.user,
    rule: filter.rule,
    trigger_type: filter.trigger,
  };
  const conditions = Object.entries(values).map(([name, value]) =>
    value?.startsWith("!") ? [`not.${name}`, value.slice(1)] : [name, value],
  );
  return {
    ...Object.fromEntries(conditions),
    id: filter.id && (filter.id.length < ID_LENGTH ? `${filter.id}*` : filter.id),
    status: filter.status?.join(",") || undefined,
    parent: filter.parent ?? (filter.tasks || filter.id ? undefined : "null"),
    timestamp_gt: time(filter.after),
    timestamp_lt: time(filter.before),
    contains: filter.text,
    min_seconds: filter.over && String(Math.ceil(filter.over / 1000)),
  };
}

export interface ListOptions {
  limit?: number;
  /** The page behind the one whose `next` this is. */
  after?: string | undefined;
  signal?: AbortSignal;
}

/** Returns a page of a list. `isOlder` says that the node is one release older. */
export async function listExecutions(
  filter: Filter,
  isOlder: boolean,
  options: ListOptions = {},
): Promise<Page> {
  const { limit = PAGE_SIZE, after, signal } = options;
  if (isOlder) return older.list(filter, { ...options, limit });
  const order = filter.longestFirst ? { sort: "-elapsed" } : { sort_desc: "true" };
  const query = { ...queryOf(filter), ...order, view: "row", after, limit };
  const { body, headers } = await send<RowBody[]>(PATH, { query, signal });
  const rows = body.map(rowOf);
  // The server searches a part of the executions at a time: such a page may be empty.
  if (filter.text || filter.over) return { rows, total: null, next: headers.get("X-Next") };
  const total = Number(headers.get("X-Total-Count"));
  return { rows, total, next: rows.length < total ? (rows.at(limit - 1)?.id ?? null) : null };
}

/** Returns the present rows of executions, by their ids. */
export async function readRows(ids: string[]): Promise<Row[]> {
  const rows: Row[] = [];
  for (let at = 0; at < ids.length; at += PAGE_SIZE) {
    const query = { id: ids.slice(at, at + PAGE_SIZE).join(","), view: "row", limit: PAGE_SIZE };
    rows.push(...(await request<RowBody[]>(PATH, { query })).map(rowOf));
  }
  return rows;
}

/** How many executions there were, by time. */
export interface Histogram {
  start: string;
  end: string;
  /** Length of a bar. */
  seconds: number;
  /** In the order of time, without empty ones. */
  bars: { start: string; counts: Partial<Record<Status, number>> }[];
}

/** Counts what a list with these conditions has. The server can't count by text and duration. */
export function getHistogram(
  filter: Omit<Filter, "text" | "over">,
  signal?: AbortSignal,
): Promise<Histogram> {
  return request(`${PATH}/views/histogram`, { query: queryOf(filter), signal });
}

/** How many executions of each action there were, by time. */
export interface ActionCounts {
  end: string;
  bars: { start: string; counts: Record<string, number> }[];
}

/** Counts the executions since a moment by action, also those of tasks. Nodes that are one release older count by status. */
export function countByAction(since: number, status: Status[], signal?: AbortSignal): Promise<ActionCounts> {
  const query = { ...queryOf({ after: since, status, tasks: true }), by: "action" };
  return request(`${PATH}/views/histogram`, { query, signal });
}

/** Returns an execution without its result, which may be large. */
export function getExecution(id: string, signal?: AbortSignal): Promise<RawExecution> {
  return request(`${PATH}/${id}`, { query: { exclude_attributes: "result" }, signal });
}

/** Largest result that is shown; longer ones are downloaded. */
export const LARGEST_RESULT = 14 * 1024 * 1024;

/** Returns the result; `undefined` if there is none, or if it is longer than `LARGEST_RESULT`. */
export async function getResult(id: string, signal?: AbortSignal): Promise<unknown> {
  const query = { include_attributes: "result", max_result_size: LARGEST_RESULT };
  return (await request<RawExecution>(`${PATH}/${id}`, { query, signal })).result;
}

export function resultAddress(id: string): string {
  return `${PATH}/${id}/result?download=true&pretty_format=true`;
}

type Outage = "no_majority" | "coordinator" | "workflow_state" | "bus" | "no_runner";

/** Why an execution doesn't go on. */
export interface Wait {
  reason:
    | "policy"
    | "start_time"
    | "runner"
    | "response"
    | "pause"
    | "tasks"
    | "outside_system"
    | Outage
    | null;
  /** Explains an outage. */
  message?: string | null;
  until: string | null;
  paused_by: string | null;
  /** The task whose answer a paused workflow waits for. */
  inquiry?: string | null;
  policies: {
    ref: string | null;
    threshold: number | null;
    /** The executions that have the permits. */
    holders: { id: string; action: string; start_timestamp: string }[];
    /** How many others wait for longer. */
    ahead: number;
  }[];
}

export function getWait(id: string, signal?: AbortSignal): Promise<Wait> {
  return request(`${PATH}/${id}/wait`, { signal });
}

/** Returns the same for several executions, by id. */
export function getWaits(ids: string[]): Promise<Record<string, Wait>> {
  return request(`${PATH}/views/waits`, { query: { id: ids.join(",") } });
}

/** Asks for the end of an execution. Throws if that isn't possible any more. */
export async function cancelExecution(id: string): Promise<void> {
  const answer = await request<{ faultstring?: string }>(`${PATH}/${id}`, { method: "DELETE" });
  if (answer.faultstring) throw new Error(answer.faultstring);
}

export async function changeStatus(id: string, status: "pausing" | "resuming"): Promise<void> {
  await request(`${PATH}/${id}`, { method: "PUT", body: { status } });
}

export interface Rerun {
  /** Tasks from which a workflow goes on; `a.b` is the task `b` of the workflow that `a` runs. */
  tasks?: string[];
  /** Items that have succeeded don't run again. */
  onlyFailedItems?: boolean;
  /** Values that replace those that the tasks get, by task. */
  input?: Record<string, Record<string, unknown>>;
  /** Values that replace those of the execution's parameters. */
  parameters?: Record<string, unknown>;
}

/** Returns path and body of the request that runs an execution again. */
export function rerunRequest(id: string, rerun: Rerun): { path: string; body: object } {
  const { tasks, onlyFailedItems, input, parameters = {} } = rerun;
  const body = tasks ? { tasks, reset: onlyFailedItems ? [] : tasks, input } : { parameters };
  return { path: `${PATH}/${id}/re_run`, body };
}

/** Runs an execution again and returns the new one. With the same `key`, that happens once. */
export function rerunExecution(id: string, rerun: Rerun, key = randomName()): Promise<RawExecution> {
  const { path, body } = rerunRequest(id, rerun);
  return request(path, { method: "POST", body, headers: { "Idempotency-Key": key } });
}
