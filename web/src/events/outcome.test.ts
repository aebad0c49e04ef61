import { expect, it } from "vitest";
import type { EventRow } from "../api/events.ts";
import { outcomeOf } from "./outcome.ts";

it.each([
  ["processed", 2, 1, "2 executions, 1 failure"],
  ["processed", 0, 2, "2 failures"],
  ["processed", 0, 0, "No rules fired"],
  ["processed", null, null, ""],
  ["pending", 0, 0, "Waiting for the rules engine"],
] as const)("tells of an event that is %s with %s and %s: %s", (status, fired, failed, text) => {
  const event: EventRow = {
    id: "6553f1000000000000000000",
    trigger: "acme.alarm",
    occurrence_time: "2026-12-24T14:02:11Z",
    about: "",
    status,
    fired,
    failed,
  };
  expect(outcomeOf(event)).toBe(text);
});
