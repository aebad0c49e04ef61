/** The field for an operator's pattern: `any` follows the type of the event's value. */
export type PatternKind = "any" | "text" | "number" | "list" | "none" | "criteria";

export interface Operator {
  name: string;
  /** Other names that rules may have for it. */
  alias?: string;
  words: string;
  pattern: PatternKind;
}

/** All operators of criteria, those that are used most first. */
export const OPERATORS: Operator[] = [
  { name: "eq", alias: "equals", words: "equals", pattern: "any" },
  { name: "neq", alias: "nequals", words: "doesn't equal", pattern: "any" },
  { name: "ieq", alias: "iequals", words: "equals (ignore case)", pattern: "text" },
  { name: "contains", words: "contains", pattern: "any" },
  { name: "ncontains", words: "doesn't contain", pattern: "any" },
  { name: "icontains", words: "contains (ignore case)", pattern: "text" },
  { name: "incontains", words: "doesn't contain (ignore case)", pattern: "text" },
  { name: "startswith", words: "starts with", pattern: "text" },
  { name: "istartswith", words: "starts with (ignore case)", pattern: "text" },
  { name: "endswith", words: "ends with", pattern: "text" },
  { name: "iendswith", words: "ends with (ignore case)", pattern: "text" },
  { name: "gt", alias: "greaterthan", words: "is greater than", pattern: "any" },
  { name: "lt", alias: "lessthan", words: "is less than", pattern: "any" },
  { name: "inside", alias: "in", words: "is one of", pattern: "list" },
  { name: "ninside", alias: "nin", words: "is not one of", pattern: "list" },
  { name: "exists", words: "exists", pattern: "none" },
  { name: "nexists", words: "doesn't exist", pattern: "none" },
  { name: "matchwildcard", words: "matches wildcard", pattern: "text" },
  { name: "regex", words: "matches regex", pattern: "text" },
  { name: "iregex", words: "matches regex (ignore case)", pattern: "text" },
  { name: "matchregex", words: "matches regex at start", pattern: "text" },
  {
    name: "td_lt",
    alias: "timediff_lt",
    words: "is newer than (seconds)",
    pattern: "number",
  },
  {
    name: "td_gt",
    alias: "timediff_gt",
    words: "is older than (seconds)",
    pattern: "number",
  },
  { name: "search", words: "is a list where", pattern: "criteria" },
];

/** Returns the operator with this name; `undefined` for one that doesn't exist. */
export function findOperator(name: string): Operator | undefined {
  const wanted = name.toLowerCase();
  return OPERATORS.find(operator => operator.name === wanted || operator.alias === wanted);
}

/** How many items of a list have to meet how many of the criteria below `search`. */
export const CONDITIONS: Record<string, string> = {
  any: "any item matches all conditions",
  all: "every item matches all conditions",
  any2any: "any item matches any condition",
  all2any: "every item matches any condition",
};
