import { expect, it } from "vitest";
import type { ActionCounts } from "../api/executions.ts";
import { activityOf } from "./activity.ts";

it("counts executions by day, and failed ones apart", () => {
  const end = "2026-12-24T12:00:00Z";
  const all: ActionCounts["bars"] = [
    { start: "2026-12-17T09:00:00Z", counts: { "core.local": 1 } },
    { start: "2026-12-23T09:00:00Z", counts: { "core.local": 4, "acme.deploy": 1 } },
    { start: "2026-12-24T09:00:00Z", counts: { "core.local": 2 } },
  ];
  const failed = [{ start: "2026-12-24T09:00:00Z", counts: { "core.local": 1 } }];
  expect(Object.fromEntries(activityOf({ end, bars: all }, { end, bars: failed }))).toEqual({
    "core.local": { good: [1, 0, 0, 0, 0, 4, 1], failed: [0, 0, 0, 0, 0, 0, 1] },
    "acme.deploy": { good: [0, 0, 0, 0, 0, 1, 0], failed: [0, 0, 0, 0, 0, 0, 0] },
  });
});
