/** The failures of a run that has succeeded nevertheless, in words. */
import { rowCount, type Table } from "../../api/table.ts";
import { numberText, rowsText } from "./failures.ts";
import { stepName } from "./names.ts";

const MAX_NAMES = 10;
const VERBS = [
  ["failed", "failed"],
  ["unknown", "has an unknown outcome"],
] as const;

export function toleratedHeadline(table: Table): string {
  const { failed = 0 } = table.counts;
  if (failed === 0) return "The run succeeded, but not every step did.";
  return `The run succeeded, but ${numberText(failed)} of ${rowsText(table, rowCount(table))} failed.`;
}

/** Returns a sentence such as `check failed on web1, web2 and 3 more.` for each step. The names are those of the loaded rows. */
export function toleratedFailures(table: Table): string[] {
  return table.columns.flatMap((column, index) =>
    VERBS.flatMap(([state, verb]) => {
      const count = column.counts[state];
      if (!count) return [];
      const rows = table.rows.filter(row => row.cells[index]?.state === state).slice(0, MAX_NAMES);
      const names = rows.map(row => row.name).join(", ");
      const rest = count > rows.length ? ` and ${numberText(count - rows.length)} more` : "";
      return `${stepName(column)} ${verb} on ${names ? names + rest : rowsText(table, count)}.`;
    }),
  );
}
