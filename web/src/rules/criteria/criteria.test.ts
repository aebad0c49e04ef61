import { describe, expect, it } from "vitest";
import type { Criteria } from "../../api/rules.ts";
import { add, change, missing, parsePattern, remove, withOperator } from "./criteria.ts";
import { findOperator, OPERATORS } from "./operators.ts";
import { expressionFor, pathsOf } from "./paths.ts";

const criteria: Criteria = {
  "trigger.level": { type: "greaterthan", pattern: 5 },
  "trigger.host": { type: "startswith", pattern: "web" },
  "trigger.host#2": { type: "neq", pattern: "web9" },
};

describe("criteria", () => {
  it("change alone, and keep their order", () => {
    const changed = change(criteria, "trigger.host", { field: "trigger.level" });
    expect(Object.keys(changed)).toEqual(["trigger.level", "trigger.level#2", "trigger.host#2"]);
    expect(changed["trigger.host#2"]).toBe(criteria["trigger.host#2"]);
    expect(change(criteria, "trigger.host#2", { pattern: "x" })["trigger.host#2"]).toEqual({
      type: "neq",
      pattern: "x",
    });
    expect(Object.keys(add(criteria, "trigger.host"))).toContain("trigger.host#3");
    expect(Object.keys(remove(criteria, "trigger.level"))).toEqual(["trigger.host", "trigger.host#2"]);
  });

  it("have a pattern that fits the operator", () => {
    expect(withOperator({ type: "eq", pattern: "a" }, "exists")).toEqual({ type: "exists", pattern: true });
    expect(withOperator({ type: "exists", pattern: true }, "eq")).toEqual({ type: "eq", pattern: "" });
    const search = withOperator({ type: "eq", pattern: "a" }, "search");
    expect(search).toEqual({ type: "search", condition: "any", pattern: {} });
    expect(withOperator(search, "eq")).toEqual({ type: "eq", pattern: "" });
  });

  it("say what is missing", () => {
    expect(missing(criteria)).toBeNull();
    expect(missing(add({}, "trigger."))).toBe("Enter a field for each condition.");
    expect(missing({ "trigger.a": { type: "above", pattern: 1 } })).toBe("Unknown operator “above”.");
    const search = { type: "search", condition: "any", pattern: add({}, "item.") };
    expect(missing({ "trigger.list": search })).toBe("Enter a field for each condition.");
  });
});

it.each([
  ["5", "any", 3, "", 5],
  ["5", "any", "3", "", "5"],
  ["5", "any", undefined, "", "5"],
  ["5", "any", undefined, 4, 5],
  ["true", "any", false, "", true],
  ["{{ trigger.n }}", "number", 1, 1, "{{ trigger.n }}"],
  ["web1, 2", "list", "web", [], ["web1", 2]],
  ['["a"]', "list", "web", [], ["a"]],
  ["12.5x", "any", 3, 3, "12.5x"],
] as const)("reads the pattern %s (%s) beside %s as a value", (text, kind, seen, pattern, value) => {
  expect(parsePattern(text, kind, seen, pattern)).toEqual(value);
});

it("knows each operator once, and all its names", () => {
  const names = OPERATORS.flatMap(({ name, alias }) => (alias ? [name, alias] : [name]));
  expect([OPERATORS.length, names.length, new Set(names).size]).toEqual([24, 33, 33]);
  expect(findOperator("GreaterThan")?.name).toBe("gt");
});

it("finds the places of an event's values", () => {
  const event = { level: 3, headers: { "X-Event": "push", "a b": 1 }, list: [{ a: 1 }] };
  expect([...pathsOf(event)].map(([path]) => path)).toEqual([
    "trigger.level",
    "trigger.headers",
    "trigger.headers.X-Event",
    "trigger.headers['a b']",
    "trigger.list",
  ]);
  expect(expressionFor("trigger.headers.X-Event")).toBe("{{ trigger.headers['X-Event'] }}");
});
