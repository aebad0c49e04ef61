import { expect, it } from "vitest";
import type { RuleSummary } from "../api/rules.ts";
import { findRules, groupRules } from "./find.ts";

const rule = (pack: string, name: string, trigger: string): RuleSummary => ({
  ref: `${pack}.${name}`,
  pack,
  name,
  enabled: true,
  trigger: { type: trigger, ref: trigger, parameters: {} },
  action: { ref: "core.local", parameters: {} },
});
const rules = [
  rule("web", "page", "acme.alarm"),
  rule("acme", "mail", "acme.alarm"),
  rule("acme", "log", "core.x"),
];

it("finds rules by their parts, and groups them", () => {
  expect(findRules(rules, "alarm LOCAL").map(rule => rule.name)).toEqual(["page", "mail"]);
  expect(groupRules(rules, "pack").map(([name, found]) => [name, found.length])).toEqual([
    ["acme", 2],
    ["web", 1],
  ]);
  expect(groupRules(rules, "trigger").map(([name]) => name)).toEqual(["acme.alarm", "core.x"]);
});
