import { parseJson, toJson } from "../api/json.ts";
import { parseNumber } from "../api/numbers.ts";
import type { Path } from "../definitions/source.ts";
import { type Field, type Parsed, parseField, textOf } from "../form/fields.ts";

const EXPRESSION = /<%.*%>|\{\{.*\}\}/s;

/** Reads what was typed for a parameter. Expressions stay texts, also inside lists and objects. */
export function parseInput(field: Field, text: string, former?: unknown): Parsed {
  if (!EXPRESSION.test(text)) {
    const isWrong = field.kind === "switch" && !/^(true|false)$/.test(text.trim());
    return isWrong ? { error: "Must be true, false or an expression." } : parseField(field, text, former);
  }
  const isJson = /^\s*(\[|\{(?![{%]))/.test(text);
  if (isJson && (field.kind === "list" || field.kind === "object")) return parseField(field, text);
  if (isJson && field.schema.anyOf) return parseField(field, text, former);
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
  return Array.isArray(value) && expressionsIn(value).length > 0 ? toJson(value) : textOf(field, value);
}

/** Reads a value that has no declared type: JSON, or else a text. */
export function parseValue(text: string): unknown {
  try {
    return parseJson(text);
  } catch {
    return text;
  }
}

/** Returns a value as the text that `parseValue` reads. */
export function textOfValue(value: unknown): string {
  if (value === undefined) return "";
  return typeof value === "string" && parseValue(value) === value ? value : toJson(value);
}

/** Reads what was typed for a number, a name or an expression. */
export function parseOption(text: string): string | number | bigint {
  return /^\d+$/.test(text) ? (parseNumber(text) ?? text) : text;
}

/** Reads the sizes of batches: one size, an expression, or a list such as `1, 25%`. */
export function parseBatch(text: string): unknown {
  if (EXPRESSION.test(text)) return parseValue(text);
  const sizes = (text.match(/[^\s,"'[\]]+/g) ?? []).map(parseOption);
  return sizes.length === 1 ? sizes[0] : sizes;
}

/** Something that can be set for a task besides its action, its input and what follows. */
export interface Option {
  name: string;
  about: string;
  path: Path;
  choices?: string[];
  /** `parseOption` by default. */
  parse?: (text: string) => unknown;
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
  {
    name: "Batch",
    about: "Items per batch: 2, 25%, or a list such as 1, 25% whose last entry repeats",
    path: ["with", "batch"],
    parse: parseBatch,
  },
  {
    name: "Max failures",
    about: "No further batch starts once more items have failed: a number or a percentage",
    path: ["with", "max_failures"],
  },
  { name: "Delay", about: "Time before the task starts: seconds, or a duration such as 5m", path: ["delay"] },
  { name: "Timeout", about: "Cancels the task after this time, such as 10m", path: ["timeout"] },
  { name: "Retries", about: "Maximum number of retries", path: ["retry", "count"], choices: ["1", "3", "5"] },
  { name: "Retry when", about: "Default: when the task fails", path: ["retry", "when"] },
  {
    name: "Retry until",
    about: "Polls until this is true, and fails if the retries run out",
    path: ["retry", "until"],
  },
  { name: "Retry delay", about: "Time before each retry", path: ["retry", "delay"] },
  // The name of a pool may consist of digits.
  {
    name: "Pool",
    about: "Runner pool for the action: a name or an expression",
    path: ["pool"],
    parse: String,
  },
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
