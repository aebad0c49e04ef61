/** Values as JSON has them, and expressions that lead to their parts. */
import type { FileRef } from "./generated.ts";

/** Returns the expression for a part of the value that `path` stands for. */
export function pathOf(path: string, key: string, isList: boolean): string {
  if (isList) return `${path}[${key}]`;
  return /^[A-Za-z_]\w*$/.test(key) ? `${path}.${key}` : `${path}.get('${key.replaceAll("'", "\\'")}')`;
}

/** A part of a value that contains what is searched. */
export interface FoundValue {
  path: string;
  value: unknown;
}

/** Returns the parts whose name or text contains `wanted`, which is in lower case; at most `limit`. */
export function findValues(value: unknown, path: string, wanted: string, limit: number): FoundValue[] {
  const found: FoundValue[] = [];
  const has = (text: string): boolean => text.toLowerCase().includes(wanted);
  const look = (part: unknown, name: string, path: string): void => {
    if (found.length >= limit) return;
    const isBranch = typeof part === "object" && part !== null;
    if (has(name) || (!isBranch && has(String(part)))) found.push({ path, value: part });
    if (!isBranch) return;
    const isList = Array.isArray(part);
    for (const [key, inner] of Object.entries(part)) {
      look(inner, isList ? "" : key, pathOf(path, key, isList));
      if (found.length >= limit) return;
    }
  };
  look(value, "", path);
  return found;
}

export function isFields(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Returns `true` for an uploaded file, or one that an action wrote. */
export function isFile(value: unknown): value is FileRef {
  return (
    isFields(value) &&
    typeof value.$file === "string" &&
    typeof value.name === "string" &&
    typeof value.size === "number"
  );
}

export type Rows = Record<string, unknown>[];

export function isTable(value: unknown): value is Rows {
  return Array.isArray(value) && value.length > 0 && value.every(row => isFields(row) && !isFile(row));
}

/** Returns `true` if a value has a list of objects or a file, at any depth. */
export function hasTableOrFile(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  return isTable(value) || isFile(value) || Object.values(value).some(hasTableOrFile);
}

export function columnsOf(rows: Rows): string[] {
  const columns = new Set<string>();
  for (const row of rows) {
    for (const column of Object.keys(row)) columns.add(column);
  }
  return [...columns];
}

/** Returns a row's value in a column, even one that is named like an inherited property. */
export function cellOf(row: Rows[number], column: string): unknown {
  return Object.hasOwn(row, column) ? row[column] : undefined;
}
