import { expect, it } from "vitest";
import type { Rule } from "../api/rules.ts";
import { loadYaml } from "../ui/yaml.ts";
import { missingIn, newRule, valuesInFile, withWrittenPart, writtenPart, wrongShape } from "./draft.ts";
import { mergeRules } from "./merge.ts";

const rule: Rule = {
  id: "6553f1000000000000000000",
  uid: "rule:acme:page",
  ref: "acme.page",
  pack: "acme",
  name: "page",
  enabled: true,
  type: { ref: "standard", parameters: {} },
  trigger: { type: "acme.alarm", parameters: {}, ref: "acme.alarm" },
  criteria: { "trigger.level": { type: "gt", pattern: 5 }, "trigger.on": { type: "eq", pattern: "yes" } },
  action: { ref: "acme.page", parameters: { who: "{{ trigger.who }}" } },
  context: { user: "ana" },
  tags: [],
  metadata_file: "rules/page.yaml",
};

it("writes a rule as YAML, and reads the same rule again", async () => {
  const yaml = await loadYaml();
  const text = yaml.write(writtenPart(rule));
  expect(text).toContain("pattern: 5\n");
  expect(text).not.toMatch(/uid|context|metadata_file|standard/);
  const read = withWrittenPart(rule, yaml.read(text) as Record<string, unknown>);
  expect(read.criteria).toEqual(rule.criteria);
  expect([read.id, read.context, read.metadata_file]).toEqual([rule.id, rule.context, rule.metadata_file]);
  expect(writtenPart(read)).toEqual(writtenPart(rule));
  expect(() => yaml.read("a: [1")).toThrow(/line 1/);
});

it("has in its file what people write, without what the server adds", () => {
  expect(valuesInFile(rule)).toEqual({
    enabled: true,
    description: undefined,
    trigger: { type: "acme.alarm", parameters: {} },
    criteria: rule.criteria,
    action: rule.action,
    type: undefined,
  });
});

it("says why a text is no rule", () => {
  expect(wrongShape(writtenPart(rule))).toBeNull();
  expect(wrongShape({ name: "x", criteria: { "trigger.a": 5 } })).toContain("trigger.a");
  for (const value of [null, [], "text", { trigger: "acme.alarm" }, { action: { ref: 5 } }]) {
    expect(wrongShape(value)).not.toBeNull();
  }
});

it("says what is missing, in the order of the steps", () => {
  const empty = newRule("acme");
  expect(missingIn(empty)).toContain("trigger");
  expect(missingIn({ ...empty, trigger: { type: "acme.alarm" } })).toContain("action");
  expect(missingIn(rule)).toBeNull();
});

it("puts the changes of two people together", () => {
  const own = { ...rule, criteria: { ...rule.criteria, "trigger.level": { type: "gt", pattern: 7 } } };
  const others = {
    ...rule,
    enabled: false,
    criteria: { ...rule.criteria, "trigger.host": { type: "exists", pattern: true } },
  };
  const merged = mergeRules(rule, own, others);
  expect(merged.conflicts).toEqual([]);
  expect(merged.rule.enabled).toBe(false);
  expect(merged.rule.criteria).toEqual({
    ...own.criteria,
    ...others.criteria,
    "trigger.level": own.criteria["trigger.level"],
  });
  const both = mergeRules(rule, { ...rule, name: "a" }, { ...rule, name: "b" });
  expect([both.rule.name, both.conflicts]).toEqual(["a", ["name"]]);
  const { "trigger.on": _, ...less } = rule.criteria;
  expect(mergeRules(rule, { ...rule, criteria: less }, others).rule.criteria).not.toHaveProperty(
    "trigger.on",
  );
});
