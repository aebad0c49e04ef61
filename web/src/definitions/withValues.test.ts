import { expect, it } from "vitest";
import { withValues } from "./withValues.ts";

const FILE = `---
name: page
pack: acme
enabled: true  # at night, too
trigger:
  type: acme.alarm
criteria:
  trigger.level:
    type: gt
    pattern: 5  # of ten
  trigger.host: {type: exists, pattern: true}
action:
  ref: acme.page
  parameters:
    who: "ana"
`;

const VALUES = {
  enabled: true,
  description: "",
  trigger: { type: "acme.alarm", parameters: {} },
  criteria: {
    "trigger.level": { type: "gt", pattern: 5 },
    "trigger.host": { type: "exists", pattern: true },
  },
  action: { ref: "acme.page", parameters: { who: "ana" } },
  type: undefined,
};

it("changes only the lines that say something else", () => {
  expect(withValues(FILE, VALUES)).toBe(FILE);
  const changed = withValues(FILE, {
    ...VALUES,
    enabled: false,
    criteria: { "trigger.level": { type: "gt", pattern: 7 } },
    action: { ref: "acme.page", parameters: { who: "bob", how: "loud" } },
  });
  expect(changed).toBe(
    FILE.replace("enabled: true ", "enabled: false ")
      .replace("pattern: 5 ", "pattern: 7 ")
      .replace("  trigger.host: {type: exists, pattern: true}\n", "")
      .replace('"ana"\n', '"bob"\n    how: loud\n'),
  );
});

it("removes what is gone, and adds what is new", () => {
  const without = withValues(FILE, { ...VALUES, criteria: {}, description: "Pages people" });
  expect(without).toContain("criteria: {}\n");
  expect(without).toContain("description: Pages people\n");
  const backstop = withValues(FILE, { ...VALUES, type: { ref: "backstop" } });
  expect(backstop).toContain("type:\n  ref: backstop\n");
  expect(withValues(backstop, VALUES)).toBe(FILE);
  expect(() => withValues("name: [", VALUES)).toThrow("isn't valid YAML");
});
