import { type Filter, listExecutions, type Page, type Row } from "../api/executions.ts";
import { toJson } from "../api/json.ts";
import { whenAllowed } from "../api/request.ts";
import { csvOf } from "../ui/csv.ts";

export type Format = "csv" | "jsonl";

/** Values of the exported rows, by column. Times are in UTC. */
function valuesOf(row: Row): Record<string, string | number | null> {
  const time = (at: number | null): string | null => (at === null ? null : new Date(at).toISOString());
  return {
    id: row.id,
    status: row.status,
    action: row.action,
    about: row.about,
    error: row.error,
    started: time(row.started),
    ended: time(row.ended),
    seconds: row.ended === null ? null : (row.ended - row.started) / 1000,
    user: row.user,
    rule: row.rule,
    parent: row.parent,
    approved_by: row.approvedBy?.join(", ") ?? null,
  };
}

/** Returns the text of some rows; `isFirst` adds the names of the columns. */
export function textOf(rows: Row[], format: Format, isFirst: boolean): string {
  const lines = rows.map(valuesOf);
  if (format === "jsonl") return lines.map(line => `${toJson(line)}\n`).join("");
  const names = isFirst && lines[0] ? [Object.keys(lines[0])] : [];
  return csvOf([...names, ...lines.map(line => Object.values(line))]);
}

/** Reads all pages of a list and returns them as a file. `onProgress` gets the number of rows so far. */
export async function exportRows(
  filter: Filter,
  format: Format,
  signal: AbortSignal,
  onProgress: (count: number) => void,
): Promise<Blob> {
  const parts: string[] = [];
  const seen = new Set<string>();
  for (let after: string | null | undefined; after !== null;) {
    const options = { after, signal };
    const page: Page = await whenAllowed(() => listExecutions(filter, options), signal);
    const rows = page.rows.filter(row => !seen.has(row.id));
    for (const row of rows) seen.add(row.id);
    parts.push(textOf(rows, format, parts.length === 0));
    onProgress(seen.size);
    after = page.next;
  }
  return new Blob(parts, { type: format === "csv" ? "text/csv" : "application/jsonl" });
}
