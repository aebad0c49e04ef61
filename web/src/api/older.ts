/**
 * The same as `session.ts` and `executions.ts` for nodes that are one release older: during a rolling upgrade, requests
 * of one page reach nodes of both releases.
 */

import {
  conditionsOf,
  type Filter,
  type ListOptions,
  PAGE_SIZE,
  type Page,
  type Row,
  rowOf,
} from "./executions.ts";
import { faultOf } from "./fault.ts";
import { ApiError, request, send } from "./request.ts";
import type { Session, User } from "./session.ts";
import { isFailed, type Status } from "./status.ts";
import { NO_GRAPH, taskOf, type Workflow } from "./workflow.ts";

async function readUser(headers: Record<string, string> = {}): Promise<User> {
  const { username, authentication, rbac } = await request("GET /api/v1/user", { headers });
  const expires = authentication.token_expire ? Date.parse(authentication.token_expire) : null;
  return { name: username, roles: rbac.roles, isAdmin: rbac.is_admin, expires };
}

export async function readSession(): Promise<Session> {
  const { enabled } = await request("GET /auth/v1/sso");
  const session = { user: null, ways: { password: true, singleSignOn: enabled }, isOlder: true };
  try {
    return { ...session, user: await readUser() };
  } catch (error) {
    if (error instanceof ApiError && error.status === 401) return session;
    throw error;
  }
}

export async function signIn(headers: Record<string, string>): Promise<Session> {
  const { token } = await request("POST /auth/v1/tokens", { headers });
  // The answer to the first request with a token sets the cookie.
  await readUser({ "X-Auth-Token": token });
  return readSession();
}

const ATTRIBUTES = [
  "status",
  "start_timestamp",
  "end_timestamp",
  "parameters",
  "context",
  "log",
  "parent",
  "liveaction.action",
  "liveaction.action_is_workflow",
  "rule.ref",
];

/** Returns a page of the list: a request for each status, as this release takes only one at a time. */
export async function list(
  filter: Filter,
  { limit, after, signal }: ListOptions & { limit: number },
): Promise<Page> {
  const { text, over, longestFirst, id, pool } = filter;
  if (
    text ||
    over ||
    longestFirst ||
    id ||
    pool ||
    Object.keys(conditionsOf(filter)).some(name => name.startsWith("not."))
  ) {
    throw new ApiError(400, "Upgrade this node to use these filters.");
  }
  const before = after === undefined ? filter.before : Number(after);
  const statuses: (Status | undefined)[] = filter.status?.length ? filter.status : [undefined];
  const answers = await Promise.all(
    statuses.map(status => {
      const query = conditionsOf({ ...filter, before, status: status && [status] });
      return send("GET /api/v1/executions", {
        query: { ...query, include_attributes: ATTRIBUTES, sort_desc: "true", limit },
        signal,
      });
    }),
  );
  const rows = answers.flatMap(answer => answer.body.map(rowOf));
  rows.sort((a, b) => b.started - a.started);
  const total = answers.reduce((sum, answer) => sum + Number(answer.headers.get("X-Total-Count")), 0);
  const shown = rows.slice(0, limit);
  await addErrors(shown, signal);
  return { rows: shown, total, next: shown.length < total ? nextPage(shown) : null };
}

/** Returns the time before which the executions of the next page began. */
export function nextPage(rows: Row[]): string | null {
  const [first, last] = [rows.at(0), rows.at(-1)];
  if (!first || !last) return null;
  // The next page repeats the rows of this millisecond: times on the server are finer. A page that has no other rows
  // would repeat itself for ever.
  return String(first.started === last.started ? last.started : last.started + 1);
}

async function addErrors(rows: Row[], signal?: AbortSignal): Promise<void> {
  const failed = rows
    .filter(row => ["failed", "timeout", "abandoned"].includes(row.status))
    .slice(0, PAGE_SIZE);
  if (failed.length === 0) return;
  const results = await request("GET /api/v1/executions", {
    query: { id: failed.map(row => row.id).join(","), include_attributes: ["result"], limit: PAGE_SIZE },
    signal,
  });
  const errors = new Map(
    results.map(entry => [entry.id, "result" in entry ? faultOf(entry.result)?.summary : null]),
  );
  for (const row of failed) row.error = errors.get(row.id) ?? null;
}

/** Most children of a workflow that are read. */
const MAX_CHILDREN = 1000;

/** Returns a workflow with rows of its tasks, which are made from its children. Items can't be listed. */
export async function getWorkflow(id: string, signal?: AbortSignal): Promise<Workflow> {
  const [{ graph, tasks, truncated }, children] = await Promise.all([
    request("GET /api/v1/executions/{id}/workflow", { path: { id }, signal }),
    listChildren(id, signal),
  ]);
  const shown = tasks.map(task => {
    const rows = children.filter(row => row.task?.instance === task.id);
    const items = new Map(rows.filter(row => row.task?.item != null).map(row => [row.task?.item, row]));
    if (items.size === 0) return taskOf(task, rows);
    const counts: Record<string, number> = {};
    for (const { status } of items.values()) counts[status] = (counts[status] ?? 0) + 1;
    const decisive = [...items.values()].find(row => isFailed(row.status)) ?? rows.at(-1);
    return taskOf({ ...task, item_counts: counts }, decisive ? [decisive] : []);
  });
  return { graph: graph ?? NO_GRAPH, tasks: shown, truncated, asOf: null };
}

/** Returns the latest children, oldest first. */
async function listChildren(parent: string, signal?: AbortSignal): Promise<Row[]> {
  const found = new Map<string, Row>();
  let after: string | undefined;
  do {
    const page = await list({ parent }, { limit: PAGE_SIZE, after, signal });
    for (const row of page.rows) found.set(row.id, row);
    after = page.next ?? undefined;
  } while (after !== undefined && found.size < MAX_CHILDREN);
  return [...found.values()].sort((a, b) => a.started - b.started);
}
