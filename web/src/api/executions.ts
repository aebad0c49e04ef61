import { randomName } from "../platform.ts";
import type * as api from "./generated.ts";
import { type RawExecution, rowOfExecution } from "./raw.ts";
import { OlderNodeError, request, send } from "./request.ts";
import { address, type Body, type Query } from "./routes.ts";
import type { Status } from "./status.ts";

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
  /** Absent for the default pool. */
  pool?: string | undefined;
  /** The first of the hosts on which it acts. */
  hosts?: string[] | undefined;
  hasMoreHosts?: boolean | undefined;
  approvedBy?: string[] | undefined;
  /** For a task with hosts: the outermost workflow. */
  rootAction?: string | undefined;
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
  pool?: string | undefined;
  /** Implies `tasks`. */
  host?: string | undefined;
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

/** Returns the row of a list's entry or an event. The events of older nodes have whole executions. */
export function rowOf(body: api.ExecutionEntry): Row {
  if (!("is_workflow" in body)) return rowOfExecution(body);
  const { task } = body;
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
    pool: body.pool ?? undefined,
    hosts: body.hosts,
    hasMoreHosts: body.has_more_hosts,
    approvedBy: body.approved_by,
    rootAction: body.root_action ?? undefined,
    parent: body.parent,
    task: task && { name: task.name ?? "", instance: task.instance ?? body.id, item: task.item },
    phases: body.log.map(entry => ({ status: entry.status, at: Date.parse(entry.timestamp) })),
  };
}

const LIST = "GET /api/v1/executions";
const HISTOGRAM = "GET /api/v1/executions/views/histogram";
const ID_LENGTH = 24;
export const PAGE_SIZE = 100;

/** The conditions that lists, histograms and bulk changes share. */
type Conditions = Omit<Query<typeof HISTOGRAM>, "by">;

export function conditionsOf(filter: Omit<Filter, "text" | "over">): Conditions {
  const time = (at: number | undefined): string | undefined => (at ? new Date(at).toISOString() : undefined);
  const conditions: Conditions = {};
  const values = [
    ["action", filter.action],
    ["user", filter.user],
    ["rule", filter.rule],
    ["trigger_type", filter.trigger],
  ] as const;
  for (const [name, value] of values) {
    if (value?.startsWith("!")) conditions[`not.${name}`] = value.slice(1);
    else conditions[name] = value;
  }
  return {
    ...conditions,
    id: filter.id && (filter.id.length < ID_LENGTH ? `${filter.id}*` : filter.id),
    pool: filter.pool,
    host: filter.host,
    status: filter.status?.join(",") || undefined,
    parent: filter.parent ?? (filter.tasks || filter.id || filter.host ? undefined : "null"),
    timestamp_gt: time(filter.after),
    timestamp_lt: time(filter.before),
  };
}

/** Returns the query for the rows of a list. */
export function queryOf(filter: Filter): Query<typeof LIST> {
  return {
    ...conditionsOf(filter),
    contains: filter.text,
    min_seconds: filter.over && Math.ceil(filter.over / 1000),
    sort: filter.longestFirst ? ["-elapsed"] : undefined,
    sort_desc: filter.longestFirst ? undefined : "true",
    view: "row",
  };
}

export interface ListOptions {
  limit?: number;
  /** The page behind the one whose `next` this is. */
  after?: string | undefined;
  signal?: AbortSignal;
}

/** Returns a page of a list. */
export async function listExecutions(filter: Filter, options: ListOptions = {}): Promise<Page> {
  const { limit = PAGE_SIZE, after, signal } = options;
  const { body, headers } = await send(LIST, { query: { ...queryOf(filter), after, limit }, signal });
  // A node without rows also ignores most conditions.
  if (body.some(entry => !("is_workflow" in entry))) throw new OlderNodeError();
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
    const id = ids.slice(at, at + PAGE_SIZE).join(",");
    rows.push(...(await request(LIST, { query: { id, view: "row", limit: PAGE_SIZE } })).map(rowOf));
  }
  return rows;
}

/** How many executions there were, by time. */
export type Histogram = api.Histogram;

/** Counts what a list with these conditions has. The server can't count by text and duration. */
export function getHistogram(
  filter: Omit<Filter, "text" | "over">,
  signal?: AbortSignal,
): Promise<Histogram> {
  return request(HISTOGRAM, { query: conditionsOf(filter), signal });
}

/** How many executions of each action there were, by time. */
export type ActionCounts = Pick<api.Histogram, "end" | "bars">;

/** Counts the executions since a moment by action, also those of tasks. */
export function countByAction(since: number, status: Status[], signal?: AbortSignal): Promise<ActionCounts> {
  const conditions = conditionsOf({ after: since, status, tasks: true });
  return request(HISTOGRAM, { query: { ...conditions, by: "action" }, signal });
}

/** Returns an execution without its result, which may be large. */
export function getExecution(id: string, signal?: AbortSignal): Promise<RawExecution> {
  return request("GET /api/v1/executions/{id}", {
    path: { id },
    query: { exclude_attributes: ["result"] },
    signal,
  });
}

/** Largest result that is shown; longer ones are downloaded. */
export const LARGEST_RESULT = 14 * 1024 * 1024;

/** Returns the status and the result, which is absent if it is longer than `LARGEST_RESULT`. */
export function getResult(
  id: string,
  signal?: AbortSignal,
): Promise<Pick<api.Execution, "status" | "result">> {
  return request("GET /api/v1/executions/{id}", {
    path: { id },
    query: { include_attributes: ["status", "result"], max_result_size: LARGEST_RESULT },
    signal,
  });
}

export function resultAddress(id: string): string {
  return address("GET /api/v1/executions/{id}/result", {
    path: { id },
    query: { download: true, pretty_format: true },
  });
}

/** Why an execution doesn't go on. */
export type Wait = api.Wait;

export function getWait(id: string, signal?: AbortSignal): Promise<Wait> {
  return request("GET /api/v1/executions/{id}/wait", { path: { id }, signal });
}

/** Returns the same for several executions, by id. */
export function getWaits(ids: string[]): Promise<Record<string, Wait>> {
  return request("GET /api/v1/executions/views/waits", { query: { id: ids.join(",") } });
}

/** Asks for the end of an execution. Throws if that isn't possible any more. */
export async function cancelExecution(id: string): Promise<void> {
  const answer = await request("DELETE /api/v1/executions/{id}", { path: { id } });
  if ("faultstring" in answer) throw new Error(answer.faultstring);
}

/** Cancels a workflow without its cleanup. */
export async function forceCancel(id: string): Promise<void> {
  await request("PUT /api/v1/executions/{id}", { path: { id }, body: { status: "canceled", force: true } });
}

export async function changeStatus(id: string, status: "pausing" | "resuming"): Promise<void> {
  await request("PUT /api/v1/executions/{id}", { path: { id }, body: { status } });
}

/** Lets an execution start although its window is closed. */
export async function overrideWindow(id: string, reason: string): Promise<void> {
  await request("POST /api/v1/executions/{id}/override_window", { path: { id }, body: { reason } });
}

export interface Rerun {
  /** Tasks from which a workflow goes on; `a.b` is the task `b` of the workflow that `a` runs. */
  tasks?: string[];
  /** Items that have succeeded don't run again. */
  onlyFailedItems?: boolean;
  /** Neither do hosts. Without tasks, a workflow continues from all its failures. */
  failedOnly?: boolean;
  afterRollback?: api.AfterRollback;
  /** Values that replace those that the tasks get, by task. */
  input?: Record<string, Record<string, unknown>>;
  /** Values that replace those of the execution's parameters. */
  parameters?: Record<string, unknown>;
  pool?: string;
}

const RERUN = "POST /api/v1/executions/{id}/re_run";

function bodyOf(rerun: Rerun): Body<typeof RERUN> {
  const { tasks, onlyFailedItems, failedOnly, afterRollback, input, parameters = {}, pool } = rerun;
  const body = tasks
    ? { tasks, reset: onlyFailedItems || failedOnly ? [] : tasks, input }
    : { parameters, pool };
  return {
    ...body,
    ...(failedOnly && { failed_only: true }),
    ...(afterRollback && { after_rollback: afterRollback }),
  };
}

export function previewRerun(id: string, rerun: Rerun, signal: AbortSignal): Promise<api.RerunPreview> {
  return request("POST /api/v1/executions/{id}/re_run/preview", {
    path: { id },
    body: bodyOf(rerun),
    signal,
  });
}

/** Returns path and body of the request that runs an execution again. */
export function rerunRequest(id: string, rerun: Rerun): { path: string; body: object } {
  return { path: address(RERUN, { path: { id } }), body: bodyOf(rerun) };
}

/** Runs an execution again and returns the new one. With the same `key`, that happens once. */
export function rerunExecution(id: string, rerun: Rerun, key = randomName()): Promise<RawExecution> {
  return request(RERUN, { path: { id }, body: bodyOf(rerun), headers: { "Idempotency-Key": key } });
}

/** Returns the values that executions have in these attributes. */
export function getFilterValues(
  types: (keyof api.ExecutionFilterValues)[],
  signal?: AbortSignal,
): Promise<api.ExecutionFilterValues> {
  return request("GET /api/v1/executions/views/filters", { query: { types }, signal });
}

/** The cause of a failure, as the node has summarized it. */
export type Failure = api.FailureSummary;

export function getFailure(id: string, signal: AbortSignal): Promise<Failure> {
  return request("GET /api/v1/executions/{id}/failure", { path: { id }, signal });
}
