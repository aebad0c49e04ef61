import { toJson } from "../api/json.ts";
import type { RawExecution } from "../api/raw.ts";
import { isFile } from "../api/values.ts";

export interface Change {
  name: string;
  from: string;
  to: string;
}

const MAX_CHANGES = 6;
const MAX_LENGTH = 80;

function short(value: unknown): string {
  if (value === undefined) return "default";
  const shown = isFile(value) ? value.name : value;
  const text = typeof shown === "string" ? shown : toJson(shown);
  return text.length > MAX_LENGTH ? `${text.slice(0, MAX_LENGTH - 1)}…` : text;
}

/** Returns the parameters that differ between two executions of an action. */
export function changedParameters(
  before: RawExecution["parameters"],
  after: RawExecution["parameters"],
): Change[] {
  // Masked as a whole: nothing can be compared.
  if (typeof before === "string" || typeof after === "string") return [];
  const names = new Set([...Object.keys(before ?? {}), ...Object.keys(after ?? {})]);
  return [...names]
    .filter(name => toJson(before?.[name]) !== toJson(after?.[name]))
    .slice(0, MAX_CHANGES)
    .map(name => ({ name, from: short(before?.[name]), to: short(after?.[name]) }));
}
