import { parseJson, toJson } from "../../api/json.ts";
import { parseNumber } from "../../api/numbers.ts";
import type { Criteria, Criterion } from "../../api/rules.ts";
import { findOperator, type PatternKind } from "./operators.ts";

/** A criterion with its field. Rules have their criteria by field; a suffix from `#` on tells those of one field apart. */
export type Entry = [field: string, criterion: Criterion];

export function fieldOf(key: string): string {
  return key.split("#")[0] ?? "";
}

/** Returns a key for the field that no other entry has. */
function freeKey(field: string, others: Set<string>): string {
  let key = field;
  for (let number = 2; others.has(key); number++) key = `${field}#${number}`;
  return key;
}

/** Changes one criterion, and leaves all others as they are, in their order. */
export function change(
  criteria: Criteria,
  key: string,
  changed: { field?: string } & Partial<Criterion>,
): Criteria {
  const { field, ...rest } = changed;
  const others = new Set(Object.keys(criteria).filter(other => other !== key));
  const entries = Object.entries(criteria).map(([known, criterion]): Entry => {
    if (known !== key) return [known, criterion];
    const next = field === undefined || field === fieldOf(key) ? key : freeKey(field, others);
    return [next, { ...criterion, ...rest }];
  });
  return Object.fromEntries(entries);
}

export function add(criteria: Criteria, field: string): Criteria {
  return { ...criteria, [freeKey(field, new Set(Object.keys(criteria)))]: { type: "eq", pattern: "" } };
}

export function remove(criteria: Criteria, key: string): Criteria {
  return Object.fromEntries(Object.entries(criteria).filter(([other]) => other !== key));
}

/** Returns the criterion with another operator, and with a pattern that this one can have. */
export function withOperator(criterion: Criterion, name: string): Criterion {
  const [before, after] = [findOperator(criterion.type)?.pattern, findOperator(name)?.pattern];
  const { condition, ...rest } = criterion;
  if (after === "criteria") return { type: name, condition: condition ?? "any", pattern: {} };
  if (after === "none") return { ...rest, type: name, pattern: true };
  const isUsable = before !== "none" && before !== "criteria";
  return { ...rest, type: name, pattern: isUsable ? criterion.pattern : "" };
}

/** Type of a pattern: what the operator takes, or else what the event has, or else what the pattern is now. */
export function patternType(kind: PatternKind, seen: unknown, pattern: unknown): "text" | "json" {
  if (kind === "text") return "text";
  if (kind === "number" || kind === "list") return "json";
  const known = seen ?? pattern;
  return typeof known === "string" ? "text" : "json";
}

/** Returns a pattern as the text of its field. */
export function textOfPattern(pattern: unknown): string {
  if (pattern === undefined || pattern === null) return "";
  return typeof pattern === "string" ? pattern : toJson(pattern);
}

/**
 * Reads the text of a pattern's field. Where numbers, switches or lists are expected, the text is read as such if
 * possible: `5`, `true`, `a, b`.
 */
export function parsePattern(text: string, kind: PatternKind, seen: unknown, pattern: unknown): unknown {
  if (text.includes("{{") || text.trim() === "" || patternType(kind, seen, pattern) === "text") return text;
  try {
    const value = parseJson(text);
    if (kind !== "list" || Array.isArray(value)) return value;
  } catch {
    // A plain text.
  }
  return kind === "list" ? text.split(",").map(item => parseItem(item.trim())) : text;
}

function parseItem(text: string): unknown {
  return /^-?(0|[1-9]\d*)(\.\d+)?$/.test(text) ? parseNumber(text) : text;
}

/** Returns what is missing in criteria, in words; `null` if they are complete. */
export function missing(criteria: Criteria): string | null {
  for (const [key, criterion] of Object.entries(criteria)) {
    if (/^(trigger\.?|item\.|\.)?$/.test(fieldOf(key))) return "Enter a field for each condition.";
    const kind = findOperator(criterion.type)?.pattern;
    if (!kind) return `Unknown operator “${criterion.type}”.`;
    if (criterion.pattern === null || criterion.pattern === undefined) {
      return `The condition on ${fieldOf(key)} requires a value.`;
    }
    const below = kind === "criteria" ? missing(criterion.pattern as Criteria) : null;
    if (below) return below;
  }
  return null;
}
