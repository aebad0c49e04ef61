import { expect, it } from "vitest";
import type { Rule } from "../../api/rules.ts";
import { withValues } from "../../definitions/withValues.ts";
import { missingIn, newRule, valuesInFile, wrongShape } from "../draft.ts";

const rule: Rule = {
  ...newRule("ops"),
  name: "disk",
  trigger: { type: "ops.alert" },
  action: { ref: "core.noop" },
};

it("writes added, changed and removed settings to the pack's file", () => {
  const file = "name: disk\nwhile_running: skip\nthrottle: {once_within: 15m}\n";
  const written = withValues(
    file,
    valuesInFile({ ...rule, for_each: "trigger.alerts", throttle: { once_after: "30s" } }),
  );
  expect(written).toContain("for_each: trigger.alerts");
  expect(written).toContain("once_after: 30s");
  expect(written).not.toMatch(/while_running|once_within|max_rate/);
});

it("checks cancel_when like criteria", () => {
  const criterion = { type: "equals", pattern: "resolved" };
  expect(missingIn({ ...rule, cancel_when: { item: criterion } })).toBeNull();
  expect(missingIn({ ...rule, cancel_when: { "item.": criterion } })).toBe(
    "Enter a field for each condition.",
  );
  expect(wrongShape({ cancel_when: "resolved" })).toBe("“cancel_when” must be an object.");
});

it("writes expect to the pack's file, and removes it", () => {
  const written = withValues("name: disk\n", valuesInFile({ ...rule, expect: { success_within: "30m" } }));
  expect(written).toContain("success_within: 30m");
  expect(withValues(written, valuesInFile(rule))).not.toContain("expect");
});
