import { conditionsOf, type Filter } from "./executions.ts";
import type * as api from "./generated.ts";
import { toJson } from "./json.ts";
import { request } from "./request.ts";
import { address, type Body } from "./routes.ts";

/** What the server does with many executions at once. */
export type BulkChange = api.BulkChange;

/** The executions that a change is about: a list, or all that match. The server can't match by text and duration. */
export type BulkSelection = { ids: string[] } | { filter: Omit<Filter, "text" | "over"> };

const START = "POST /api/v1/executions/bulk";

function bodyOf(change: BulkChange, selection: BulkSelection): Body<typeof START> {
  return "ids" in selection
    ? { change, ids: selection.ids }
    : { change, match: conditionsOf(selection.filter) };
}

/** Returns the change as a call of the API. */
export function bulkCommand(origin: string, change: BulkChange, selection: BulkSelection): string {
  const body = toJson(bodyOf(change, selection)).replaceAll("'", "'\\''");
  return `curl ${origin}${address(START)} -H "X-Auth-Token: $ST2_AUTH_TOKEN" -H 'Content-Type: application/json' -d '${body}'`;
}

export type BulkCount = api.BulkCount;

/** Counts the executions that a change would concern. */
export function countBulk(
  change: BulkChange,
  selection: BulkSelection,
  signal?: AbortSignal,
): Promise<BulkCount> {
  return request("POST /api/v1/executions/bulk/count", { body: bodyOf(change, selection), signal });
}

/** A change of many executions, on which the server works by itself. */
export type BulkOperation = api.BulkOperation;

/** Begins a change, unless it would concern more than `atMost` by now. With the same `key`, it begins once. */
export function startBulk(
  change: BulkChange,
  selection: BulkSelection,
  atMost: number,
  key: string,
): Promise<BulkOperation> {
  const headers = { "Idempotency-Key": key };
  return request(START, { body: { ...bodyOf(change, selection), at_most: atMost }, headers });
}

export function getBulk(id: string, signal?: AbortSignal): Promise<BulkOperation> {
  return request("GET /api/v1/executions/bulk/{id}", { path: { id }, signal });
}

/** Leaves the executions that aren't changed yet as they are. */
export function stopBulk(id: string): Promise<BulkOperation> {
  return request("DELETE /api/v1/executions/bulk/{id}", { path: { id } });
}
