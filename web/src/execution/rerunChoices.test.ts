import { expect, it } from "vitest";
import type { Row } from "../api/executions.ts";
import type { RawExecution } from "../api/raw.ts";
import type { Status } from "../api/status.ts";
import { rerunChoices } from "./rerunChoices.ts";

const execution = (runner: string, status: Status, hosts?: string[]) =>
  ({
    status,
    hosts,
    action: { runner_type: runner },
    liveaction: { action_is_workflow: !hosts },
  }) as RawExecution;
const step = (name: string, item: number | null, hosts = ["web1"]) =>
  ({ status: "failed", isWorkflow: false, hosts, task: { name, item } }) as Row;
const failure = { path: [step("patch", 2), step("check", null)], isChosen: false };
const NOTHING = { path: [], isChosen: false };

it("continues a failed workflow from all its failures by default", () => {
  const choices = rerunChoices(execution("orquesta", "failed"), failure, true);
  expect(choices).toMatchObject({ failures: { failedOnly: true }, preferred: "failures" });
  expect(choices.step?.rerun.tasks).toEqual(["patch.check"]);
});

it("names the item of a step that a user has selected, and can leave out its good hosts", () => {
  const path = [step("patch", 2), step("check", null, ["web1", "web2"])];
  expect(rerunChoices(execution("orquesta", "failed"), { path, isChosen: true }, true).step).toMatchObject({
    rerun: { tasks: ["patch[2].check"], onlyFailedItems: false },
    ofFailedHosts: { tasks: ["patch[2].check"], failedOnly: true },
  });
});

it("names the failed task for Mistral", () => {
  const selection = { path: [step("each", 1)], isChosen: false };
  const { failures } = rerunChoices(execution("mistral-v2", "failed"), selection, true);
  expect(failures).toEqual({ tasks: ["each"], onlyFailedItems: true });
});

it("offers no part of an action chain, or to a user who may not steer", () => {
  expect(rerunChoices(execution("action-chain", "failed"), failure, true)).toEqual({
    preferred: "everything",
  });
  expect(rerunChoices(execution("orquesta", "failed"), failure, false)).toEqual({ preferred: "everything" });
});

it("offers the failed hosts of a command only if it hasn't succeeded", () => {
  const choices = (status: Status) =>
    rerunChoices(execution("remote-shell-cmd", status, ["a"]), NOTHING, true);
  expect(choices("failed")).toEqual({ failures: { failedOnly: true }, preferred: "everything" });
  expect(choices("succeeded").failures).toBeUndefined();
});
