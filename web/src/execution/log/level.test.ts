import { expect, it } from "vitest";
import { levelOf } from "./level.ts";

it.each([
  ["st2.actions.python.Probe: INFO     no ERROR found", "info"],
  ['time=12:00 level=debug msg="ERROR count is 0"', "info"],
  ['{"level":"warn","msg":"slow"}', "warning"],
  ["2026-12-24 12:00:00 WARNING disk is 80% full", "warning"],
  ["st2.actions.python.Probe: ERROR    INFO is missing", "error"],
  ["cat: info: No such file or directory", "error"],
])("reads the level of %s", (line, level) => {
  expect(levelOf(line)).toBe(level);
});
