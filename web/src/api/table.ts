import type * as api from "./generated.ts";
import { request } from "./request.ts";

export type { CellState, RowState, TableCell, TableColumn, TableRow } from "./generated.ts";

/** The state of each host or other item of an execution, step by step. */
export type Table = api.ExecutionTable;

/** In the order of the rows. */
export const ROW_STATES = [
  "failed",
  "unknown",
  "running",
  "waiting",
  "incomplete",
  "rolled_back",
  "succeeded",
  "skipped",
  "not_started",
] as const satisfies api.RowState[];

export const PAGE_ROWS = 50;

/** The rows that are shown. */
export interface RowSelection {
  state?: api.RowState;
  /** A part of the name. */
  q?: string;
  /** From 1. */
  page?: number;
}

export function getTable(id: string, rows: RowSelection, signal?: AbortSignal): Promise<Table> {
  const { state, q, page = 1 } = rows;
  return request("GET /api/v1/executions/{id}/table", {
    path: { id },
    query: { state, q, limit: PAGE_ROWS, offset: (page - 1) * PAGE_ROWS },
    signal,
  });
}

/** Returns the number of all rows, whichever are selected. */
export function rowCount(table: Table): number {
  return Object.values(table.counts).reduce((sum, count) => sum + count, 0);
}
