import type { CellState, RowState, Table, TableRow } from "../../api/table.ts";

export const STATE_WORDS: Record<RowState | CellState, string> = {
  failed: "Failed",
  unknown: "Unknown",
  running: "Running",
  waiting: "Waiting",
  incomplete: "Incomplete",
  rolled_back: "Rolled back",
  succeeded: "Succeeded",
  skipped: "Skipped",
  not_started: "Not started",
};

const ROLLBACK_WORDS: Record<CellState, string> = {
  succeeded: "rolled back",
  failed: "rollback failed",
  unknown: "rollback unknown",
  running: "rolling back",
  waiting: "rollback waiting",
  not_started: "rollback unfinished",
  skipped: "not rolled back",
};

/** Returns the state of a row, with that of its rollback. `hasRollback` says that the run has rolled back any row. */
export function outcomeText(row: TableRow, hasRollback: boolean): string {
  const { state, rollback, failed_cleanup, is_unreached } = row;
  const word = STATE_WORDS[state];
  if (state === "not_started") return `${word}, untouched`;
  if (state === "rolled_back") return word;
  if (is_unreached) return `${word}, never reached`;
  if (failed_cleanup && rollback !== "failed") return `${word}, cleanup failed`;
  if (rollback) return `${word}, ${ROLLBACK_WORDS[rollback]}`;
  return hasRollback && ["failed", "incomplete", "succeeded"].includes(state)
    ? `${word}, not rolled back`
    : word;
}

/** Returns `true` if a step of `on_failure` has run for any row. */
export function hasRollback({ columns }: Table): boolean {
  return columns.some(({ is_rollback, counts }) => is_rollback && (counts.succeeded || counts.failed));
}

/** Returns the outcomes of all failed rows, such as "of these, 1 rolled back", if any is known. */
export function failuresText({ failures }: Pick<Table, "failures">): string | undefined {
  const all = [
    [failures.rolled_back, "rolled back"],
    [failures.rollback_failed, "with a failed rollback"],
    [failures.cleanup_failed, "with a failed cleanup"],
    [failures.unreached, "never reached"],
  ] as const;
  const parts = all.flatMap(([count, words]) => (count ? [`${count.toLocaleString("en")} ${words}`] : []));
  return parts.length > 0 ? `of these, ${parts.join(", ")}` : undefined;
}
