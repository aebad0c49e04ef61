import { expect, it } from "vitest";
import { offeredActions } from "./offeredActions.ts";

const ACTIONS = ["aws.reboot", "core.ask", "core.approve", "ops.drain", "ops.retired"].map(ref => {
  const [pack = "", name = ""] = ref.split(".");
  return { ref, pack, name, enabled: name !== "retired", runner_type: "noop" };
});

it("offers core.approve first, unless another action is named exactly", () => {
  const refs = (search: string): string[] => offeredActions(ACTIONS, search, "ops").map(action => action.ref);
  expect(refs("")).toEqual(["core.approve", "ops.drain", "core.ask", "aws.reboot"]);
  expect(refs("ask")).toEqual(["core.approve", "core.ask"]);
  expect(refs("core.ask")).toEqual(["core.ask", "core.approve"]);
});
