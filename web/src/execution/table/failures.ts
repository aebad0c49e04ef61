/** The failures in a table, in words. They can lie within `max_failures`, where the status of a step doesn't show them. */
import { rowCount, type Table, type TableColumn } from "../../api/table.ts";
import { nounOf, stepName } from "./names.ts";

export const numberText = (count: number): string => count.toLocaleString("en");

export function rowsText(table: Table, count: number): string {
  return `${numberText(count)} ${nounOf(table).toLowerCase()}${count === 1 ? "" : "s"}`;
}

/** Returns a text such as `failed on 2 hosts`, or an empty one if the step has neither failed nor unknown cells. */
function columnText(table: Table, { counts }: TableColumn): string {
  const failed = counts.failed && `failed on ${rowsText(table, counts.failed)}`;
  const unknown = counts.unknown && `has an unknown outcome on ${rowsText(table, counts.unknown)}`;
  return [failed, unknown].filter(Boolean).join(" and ");
}

/** Says for how many rows a step, or each step below it, has failed. Empty if none has. */
export function stepFailures(table: Table, step: string): string {
  const own = table.columns.filter(({ path }) => path === step || path.startsWith(`${step}.`));
  const texts = own.flatMap(column => {
    const text = columnText(table, column);
    if (!text) return [];
    return column.path === step ? text : `${column.name} ${text}`;
  });
  return texts.join(", ");
}

/** Returns `true` if a step has failed for any row, or may have. */
export function hasFailures({ counts, columns }: Table): boolean {
  return Boolean(counts.failed) || columns.some(({ counts }) => counts.failed || counts.unknown);
}

/** Returns `true` if a step of a cleanup has failed for any row, or may have. */
export function hasFailedCleanup(table: Table): boolean {
  return table.columns.some(column => column.cleanup && columnText(table, column));
}

/** Returns the sentences that complete a headline about one failure. */
export function furtherFailures(table: Table): string[] {
  const { failed = 0, unknown = 0 } = table.counts;
  const { rollback_failed = 0, unreached = 0 } = table.failures ?? {};
  const isSeveral = rowCount(table) > 1;
  const otherCleanups = table.columns.filter(column => column.cleanup && !column.is_rollback);
  return [
    failed > 1 && `In all, ${numberText(failed)} of ${rowsText(table, rowCount(table))} failed.`,
    rollback_failed > 0 && `The rollback failed on ${rowsText(table, rollback_failed)}.`,
    ...otherCleanups.map(column => {
      const text = columnText(table, column);
      return text && `Cleanup ${stepName(column)} ${text}.`;
    }),
    isSeveral && unreached > 0 && `${rowsText(table, unreached)} couldn't be reached.`,
    isSeveral && unknown > 0 && `The state of ${rowsText(table, unknown)} is unknown.`,
  ].flatMap(sentence => sentence || []);
}
