import { type Field, type Parsed, parseField, textOf } from "../form/fields.ts";
import type { Path } from "./text/source.ts";

const EXPRESSION = /<%.*%>|\{\{.*\}\}/s;

/** Reads what was typed for a parameter. Expressions stay texts, also inside lists and objects. */
export function parseInput(field: Field, text: string): Parsed {
  if (!EXPRESSION.test(text)) {
    const isWrong = field.kind === "switch" && !/^(true|false)$/.test(text.trim());
    return isWrong ? { error: "Must be true, false or an expression." } : parseField(field, text);
  }
  const isJson = /^\s*(\[|\{(?![{%]))/.test(text);
  if (isJson && (field.kind === "list" || field.kind === "object")) return parseField(field, text);
  const hasLines = text
    .replace(/<%.*?%>|\{\{.*?\}\}/gs, "_")
    .trim()
    .includes("\n");
  if (field.kind !== "list" || !hasLines) return { value: text };
  return {
    value: text
      .split("\n")
      .map(line => line.trim())
      .filter(Boolean),
  };
}

/** Returns a parameter as the text that `parseInput` reads. A list with one expression isn't that expression. */
export function textOfInput(field: Field, value: unknown): string {
  return Array.isArray(value) && expressionsIn(value).length > 0
    ? JSON.stringify(value)
    : textOf(field, value);
}

/** Reads a value that has no declared type: JSON, or else a text. */
export function parseValue(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Returns a value as the text that `parseValue` reads. */
export function textOfValue(value: unknown): string {
  if (value === undefined) return "";
  return typeof value === "string" && parseValue(value) === value ? value : JSON.stringify(value);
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
  choices?: string[];
}

export const OPTIONS: Option[] = [
  {
    name: "Join",
    about: "“all”, or the number of incoming transitions to wait for",
    path: ["join"],
    choices: ["all", "1", "2"],
  },
  { name: "Items", about: "Runs the task once per item: x in <% ctx(list) %>", path: ["with", "items"] },
  {
    name: "Concurrency",
    about: "Maximum number of items that run in parallel",
    path: ["with", "concurrency"],
  },
  { name: "Delay", about: "Seconds to wait before the task starts", path: ["delay"] },
  { name: "Retries", about: "Maximum number of retries", path: ["retry", "count"], choices: ["1", "3", "5"] },
  { name: "Retry when", about: "Default: when the task fails", path: ["retry", "when"] },
  { name: "Retry delay", about: "Seconds to wait before each retry", path: ["retry", "delay"] },
  { name: "Pool", about: "Runner pool for the action: a name or an expression", path: ["pool"] },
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
