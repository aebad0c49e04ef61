import { type Field, type Parsed, parseField } from "../form/fields.ts";
import type { Path } from "./text/source.ts";

const EXPRESSION = /<%.*%>|\{\{.*\}\}/s;

/** Reads what was typed for a parameter. Expressions stay texts, whatever type the parameter has. */
export function parseInput(field: Field, text: string): Parsed {
  return EXPRESSION.test(text) ? { value: text } : parseField(field, text);
}

/** Reads what was typed for a number, a name or an expression. */
export function parseOption(text: string): string | number {
  return /^\d+$/.test(text) ? Number(text) : text;
}

/** Something that can be set for a task besides its action, its input and what follows. */
export interface Option {
  name: string;
  about: string;
  path: Path;
}

export const OPTIONS: Option[] = [
  { name: "Join", about: "“all”, or the number of incoming transitions to wait for", path: ["join"] },
  { name: "Items", about: "Runs the task once per item: x in <% ctx(list) %>", path: ["with", "items"] },
  {
    name: "Concurrency",
    about: "Maximum number of items that run in parallel",
    path: ["with", "concurrency"],
  },
  { name: "Delay", about: "Seconds to wait before the task starts", path: ["delay"] },
  { name: "Retries", about: "Maximum number of retries", path: ["retry", "count"] },
  { name: "Retry when", about: "Default: when the task fails", path: ["retry", "when"] },
  { name: "Retry delay", about: "Seconds to wait before each retry", path: ["retry", "delay"] },
];

/** Returns the value at a path in a task's data. `with` may be written as a text, which are its items. */
export function optionOf(data: Record<string, unknown>, path: Path): unknown {
  const [first = "", second] = path;
  const value = data[first];
  if (second === undefined) return value;
  if (typeof value === "string") return second === "items" ? value : undefined;
  return (value as Record<string, unknown> | undefined)?.[second];
}

/** Returns the expressions in a task, each once. */
export function expressionsIn(value: unknown): string[] {
  if (typeof value === "string") return value.match(/<%.*?%>|\{\{.*?\}\}/gs) ?? [];
  if (typeof value !== "object" || value === null) return [];
  return [...new Set(Object.values(value).flatMap(expressionsIn))];
}
