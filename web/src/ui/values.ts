/** Values as JSON has them, and expressions that lead to their parts. */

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

/** A list of objects as a table. */
export interface Table {
  /** Name of the field that has the list; `null` if it is the whole value. */
  name: string | null;
  rows: Record<string, unknown>[];
}

const MAX_COLUMNS = 20;

export function isFields(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function isTable(value: unknown): value is Record<string, unknown>[] {
  return Array.isArray(value) && value.length > 0 && value.every(isFields);
}

/** Returns the table that a value is, or the first one among its fields; `null` if there is none. */
export function tableOf(value: unknown): Table | null {
  const fields = isFields(value) ? Object.entries(value) : [[null, value] as const];
  for (const [name, rows] of fields) {
    if (isTable(rows)) return { name, rows };
  }
  return null;
}

export function columnsOf(rows: Table["rows"]): string[] {
  const columns = new Set<string>();
  for (const row of rows) {
    for (const column of Object.keys(row)) columns.add(column);
    if (columns.size >= MAX_COLUMNS) break;
  }
  return [...columns].slice(0, MAX_COLUMNS);
}
