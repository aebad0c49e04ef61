import { expect, it } from "vitest";
import type { ActionSummary } from "../api/actions.ts";
import { findActions } from "./find.ts";

function action(ref: string, description = ""): ActionSummary {
  const [pack = "", name = ""] = ref.split(".");
  return { ref, pack, name, description, enabled: true, runner_type: "noop" };
}

it("finds all words, names before descriptions", () => {
  const actions = [
    action("linux.dig", "Ask a local resolver"),
    action("acme.run_local"),
    action("core.local"),
  ];
  const refs = (text: string): string[] => findActions(actions, text).map(action => action.ref);
  expect(refs("local")).toEqual(["core.local", "acme.run_local", "linux.dig"]);
  expect(refs("core LOC")).toEqual(["core.local"]);
  expect(refs("noop")).toHaveLength(3);
  expect(refs("nothing")).toEqual([]);
  expect(refs("")).toHaveLength(3);
});
