import type { Row } from "../api/executions.ts";

export type FailedRow = Pick<Row, "id" | "action" | "status" | "error" | "started">;

/** Failures of one action with the same error. */
export interface Cause {
  key: string;
  latest: FailedRow;
  count: number;
}

/** A word, or a whole ID, host name, address or time. */
const WORD = /\w(?:[\w.:-]*\w)?/g;
/** Exit codes and HTTP statuses, which tell causes apart. */
const CODE = /^\d{1,3}$/;

/** Returns an error without the words that vary between its occurrences. */
function patternOf(error: string): string {
  return error.replace(WORD, word => (/\d/.test(word) && !CODE.test(word) ? "*" : word));
}

/** Groups failures, which come newest first. The most frequent cause is first. */
export function groupByCause(rows: FailedRow[]): Cause[] {
  const causes = new Map<string, Cause>();
  for (const row of rows) {
    const key = [row.action, row.status, patternOf(row.error ?? "")].join(" ");
    const known = causes.get(key);
    if (known) known.count++;
    else causes.set(key, { key, latest: row, count: 1 });
  }
  return [...causes.values()].sort((a, b) => b.count - a.count);
}
