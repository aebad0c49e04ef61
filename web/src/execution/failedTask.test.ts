import { expect, it } from "vitest";
import type { Status } from "../api/status.ts";
import { taskOf, type WorkflowTask } from "../api/workflow.ts";
import { findFailCaller, findFailedTask } from "./failedTask.ts";

/** Returns task instances in the order in which they ended. `from` is the index of the one that led there. */
function tasksOf(...tasks: [name: string, status: Status, from?: number][]): WorkflowTask[] {
  return tasks.map(([task, status, from], seq) => {
    const before = from === undefined ? null : { [`${tasks[from]?.[0]}__t0`]: from };
    const ended = new Date(1000 * (seq + 1)).toISOString();
    return taskOf({ id: task, seq, task, status, started: null, ended, before }, []);
  });
}

it("finds the failed task behind a fail command", () => {
  const beside = tasksOf(["deploy", "failed"], ["fail", "failed", 0], ["page", "succeeded", 0]);
  expect(findFailedTask(beside)?.name).toBe("deploy");
  const after = tasksOf(["deploy", "failed"], ["roll_back", "succeeded", 0], ["fail", "failed", 1]);
  expect(findFailedTask(after)?.name).toBe("deploy");
});

it("names the caller of a fail command that no failure led to", () => {
  const tasks = tasksOf(["check", "succeeded"], ["fail", "failed", 0]);
  expect(findFailedTask(tasks)).toBeUndefined();
  expect(findFailCaller(tasks)?.name).toBe("check");
});

it("ignores a failure that the workflow has handled", () => {
  expect(findFailedTask(tasksOf(["probe", "failed"], ["restart", "succeeded", 0]))).toBeUndefined();
  expect(findFailedTask(tasksOf(["probe", "failed"], ["restart", "failed", 0]))?.name).toBe("restart");
});
