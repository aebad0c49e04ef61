import { useMemo, useSyncExternalStore } from "react";
import { preference } from "../preference.ts";

/** Columns besides status and action, with their names. */
export const COLUMNS = { error: "Reason", by: "Triggered by", started: "Started", took: "Duration" } as const;

export type ColumnName = keyof typeof COLUMNS;

export interface Column {
  name: ColumnName;
  isShown: boolean;
  /** In pixels; without it, the column takes its usual width. */
  width: number | null;
}

const NAMES = Object.keys(COLUMNS) as ColumnName[];

/** The columns in their order, divided by blanks: `error by:200 -took started`. Hidden ones begin with `-`. */
const setting = preference("columns", "", () => true);

/** Reads the setting; columns that it lacks come last. */
export function parseColumns(text: string): Column[] {
  const columns = text.split(" ").flatMap(part => {
    const [, hidden, name, width] = /^(-?)([a-z]+)(?::(\d{2,4}))?$/.exec(part) ?? [];
    const known = NAMES.find(other => other === name);
    return known ? [{ name: known, isShown: !hidden, width: width ? Number(width) : null }] : [];
  });
  const missing = NAMES.filter(name => columns.every(column => column.name !== name));
  return [...columns, ...missing.map(name => ({ name, isShown: true, width: null }))];
}

export function columnsText(columns: Column[]): string {
  return columns
    .map(({ name, isShown, width }) => `${isShown ? "" : "-"}${name}${width ? `:${width}` : ""}`)
    .join(" ");
}

export function useColumns(): Column[] {
  const text = useSyncExternalStore(setting.subscribe, setting.get);
  return useMemo(() => parseColumns(text), [text]);
}

export function changeColumn(name: ColumnName, changes: Partial<Column>): void {
  const columns = parseColumns(setting.get());
  setting.set(
    columnsText(columns.map(column => (column.name === name ? { ...column, ...changes } : column))),
  );
}

/** Swaps a column with the one before it. */
export function moveColumnUp(name: ColumnName): void {
  const columns = parseColumns(setting.get());
  const index = columns.findIndex(column => column.name === name);
  const [moved] = columns.splice(index, 1);
  if (moved) columns.splice(Math.max(0, index - 1), 0, moved);
  setting.set(columnsText(columns));
}
