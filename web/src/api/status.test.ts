import { expect, it } from "vitest";
import { isCancelable, STATUSES } from "./status.ts";

it("offers to cancel what the server cancels", () => {
  expect(STATUSES.filter(isCancelable).sort()).toEqual([
    "delayed",
    "paused",
    "pausing",
    "requested",
    "resuming",
    "running",
    "scheduled",
  ]);
});
