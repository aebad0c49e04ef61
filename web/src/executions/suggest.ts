import { FIELDS, type Field, ID_START, type ListSearch, parseListSearch } from "./search.ts";

export interface Suggestion {
  field: Field;
  value: string;
}

/** Values that executions have, by field. */
export type Values = Partial<Record<Field, string[]>>;

const MAX_SUGGESTIONS = 12;
const HOST = /^[\w.:-]+$/;

/** Splits `action:core` into field and text; without a known field, the text may be any value. */
export function parseTyped(typed: string): { field: Field | null; text: string } {
  const colon = typed.indexOf(":");
  const name = typed.slice(0, colon).trim().toLowerCase();
  const field = colon > 0 && name in FIELDS ? (name as Field) : null;
  return { field, text: (field ? typed.slice(colon + 1) : typed).trim() };
}

/** The span of `>5m`. */
function spanOf(text: string): string | null {
  return /^>\s*(\d+[smhd])$/.exec(text)?.[1] ?? null;
}

/**
 * Reads several conditions at once: `status:failed,timeout action:acme.* user:ana >5m`. Values with blanks are quoted.
 * Returns `null` unless every part is a condition.
 */
export function parseConditions(typed: string): ListSearch | null {
  const parts = typed.match(/(?:"[^"]*"|[^\s"])+/g) ?? [];
  const found: Partial<Record<Field, string>> = {};
  for (const part of parts) {
    const { field, text } = parseTyped(part);
    const span = spanOf(part);
    if (span) found.over = span;
    else if (field) found[field] = text.replaceAll('"', "");
    else return null;
  }
  const conditions = parseListSearch(found);
  const isWhole = Object.keys(conditions).length === Object.keys(found).length;
  return parts.length > 1 && isWhole ? conditions : null;
}

/** Returns conditions for what is typed: those that begin with it come first. */
export function suggest(typed: string, values: Values): Suggestion[] {
  const { field, text } = parseTyped(typed);
  const wanted = text.toLowerCase();
  const found: (Suggestion & { at: number })[] = [];
  for (const [name, known] of Object.entries(values) as [Field, string[]][]) {
    if (field && field !== name) continue;
    for (const value of known) {
      const at = value.toLowerCase().indexOf(wanted);
      if (at >= 0) found.push({ field: name, value, at });
    }
  }
  found.sort((a, b) => Math.sign(a.at) - Math.sign(b.at) || a.value.localeCompare(b.value));
  const suggestions = found.slice(0, MAX_SUGGESTIONS).map(({ field, value }) => ({ field, value }));
  const isNew = text !== "" && !suggestions.some(known => known.value === text);
  // The server also knows values that aren't listed, and actions of a whole pack.
  if (isNew && (field || text.includes("*"))) suggestions.push({ field: field ?? "action", value: text });
  // Searching in texts takes longer, so it follows the known values.
  if (text !== "" && !field) suggestions.push({ field: "text", value: text });
  if (!field && HOST.test(text)) suggestions.push({ field: "host", value: text });
  if (!field && ID_START.test(text)) suggestions.unshift({ field: "id", value: text });
  const span = spanOf(text);
  return span ? [{ field: "over", value: span }] : suggestions;
}
