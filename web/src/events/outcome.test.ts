import { expect, it } from "vitest";
import type { EventRow } from "../api/events.ts";
import { outcomeOf } from "./outcome.ts";

const EVENT: EventRow = {
  id: "6553f1000000000000000000",
  trigger: "acme.alarm",
  occurrence_time: "2026-12-24T14:02:11Z",
  about: "",
  status: "processed",
  fired: 0,
  failed: 0,
};

it.each<[Partial<EventRow>, string]>([
  [{ fired: 2, failed: 1 }, "2 executions, 1 failure"],
  [{ failed: 2 }, "2 failures"],
  [{}, "No rules fired"],
  [{ status: "pending" }, "Waiting for the rules engine"],
  [{ is_suppressed: true }, "Suppressed"],
  [{ fired: 1, is_suppressed: true }, "1 execution, some suppressed"],
  [{ is_deferred: true }, "Deferred"],
  [{ fired: 1, is_deferred: true }, "1 execution"],
])("describes an event with %o as %s", (fields, text) => {
  expect(outcomeOf({ ...EVENT, ...fields })).toBe(text);
});
