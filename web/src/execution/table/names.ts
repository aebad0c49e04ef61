import type { Table, TableColumn } from "../../api/table.ts";

export function nounOf(table: Table): "Host" | "Item" {
  return table.has_only_hosts ? "Host" : "Item";
}

/** Returns the name of a step. If a cleanup step calls or contains it, that step's name comes first. */
export function stepName({ cleanup_step, name }: TableColumn): string {
  return cleanup_step ? `${cleanup_step} › ${name}` : name;
}
