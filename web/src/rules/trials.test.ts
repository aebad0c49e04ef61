import { expect, it } from "vitest";
import type { Trial } from "../api/rules.ts";
import { refusalsOf, summaryOf, whyNot } from "./trials.ts";

const trial = (result: Trial["result"], level: unknown): Trial => ({
  rule: "acme.page",
  trigger_instance: "6553f1000000000000000000",
  occurrence_time: "2026-12-24T14:02:11Z",
  result,
  reason: result === "fails" ? "no such field\ndetails" : null,
  criteria: [
    { field: "trigger.level#2", matched: result !== "refuses", value: level, error: null },
    { field: "trigger.host", matched: true, value: "web1", error: null },
  ],
  parameters: null,
});

it("names the criterion that said no, with the value that it saw", () => {
  expect(whyNot(trial("refuses", 3))).toBe("trigger.level was 3");
  expect(whyNot(trial("refuses", null))).toBe("trigger.level is missing");
  expect(whyNot(trial("fails", 9))).toBe("no such field");
  expect(whyNot(trial("fires", 9))).toBe("");
});

it("counts what would have happened", () => {
  const trials = [trial("fires", 9), trial("refuses", 3), trial("refuses", 2), trial("fails", 9)];
  expect(summaryOf(trials)).toBe("Would have fired for 1 of the last 4 events, and failed for 1.");
  expect(summaryOf([trial("refuses", 3)])).toBe("Would not have fired for the last event.");
  expect([...refusalsOf(trials)]).toEqual([["trigger.level#2", 2]]);
});
