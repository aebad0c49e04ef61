import { describe, expect, it } from "vitest";
import type { Row } from "../../api/executions.ts";
import type { WorkflowStatus } from "../../api/generated.ts";
import { mergeWorkflow, taskOf, type Workflow } from "../../api/workflow.ts";
import { scaleFor } from "./scale.ts";
import { rowsOf } from "./tasks.ts";
import { formatZoom, parseZoom, zoomBy } from "./zoom.ts";

function row(id: string, status: Row["status"], task: string): Row {
  return {
    id,
    status,
    task: { name: task, instance: `${task}-1`, item: null },
    action: "core.local",
    isWorkflow: false,
    about: "",
    error: null,
    started: 0,
    ended: 0,
    user: "",
    rule: null,
    parent: "p",
    phases: [],
  };
}

function task(name: string, status: WorkflowStatus, executions: Row[] = [], counts?: Record<string, number>) {
  const body = { id: `${name}-1`, task: name, status, started: null, ended: null };
  return taskOf({ ...body, item_counts: counts ?? null }, executions);
}

function workflow(tasks: Workflow["tasks"]): Workflow {
  const nodes = ["a", "b", "c"].map(name => ({ name, kind: "task" as const, action: null }));
  return { graph: { starts: [], edges: [], nodes }, tasks, truncated: false, asOf: "now" };
}

describe("tasks", () => {
  const tried = task("a", "retrying", [row("1", "failed", "a"), row("2", "running", "a")]);
  const items = task("b", "failed", [row("3", "failed", "b")], { succeeded: 98, failed: 2, null: 1 });

  it("say how often they were tried, and how their items are", () => {
    const rows = rowsOf(workflow([tried, items]), false);
    expect(rows.map(row => [row.name, row.task?.status, row.note])).toEqual([
      ["a", "running", "2 attempts"],
      ["b", "failed", "2 failed, 98 succeeded, 1 not started"],
      ["c", undefined, ""],
    ]);
    expect(rowsOf(workflow([tried]), true)).toHaveLength(1);
  });

  it("leave out the command continue, but not a task of that name", () => {
    const run = workflow([tried, task("continue", "succeeded")]);
    expect(rowsOf(run, true)).toHaveLength(2);
    run.graph.nodes.push({ name: "continue", kind: "command", action: null });
    expect(rowsOf(run, true).map(row => row.name)).toEqual(["a"]);
  });

  it("keep their order when some of them have changed", () => {
    const changed = mergeWorkflow(
      workflow([tried, items]),
      workflow([task("a", "succeeded"), task("c", "running")]),
    );
    expect(changed.tasks.map(task => [task.name, task.status])).toEqual([
      ["a", "succeeded"],
      ["b", "failed"],
      ["c", "running"],
    ]);
  });
});

describe("zoom", () => {
  const whole = { from: 1000, to: 11_000 };
  it("keeps the point under the pointer, within the whole time", () => {
    expect(zoomBy(0.5, whole, 3500, whole)).toEqual({ from: 2250, to: 7250 });
    expect(zoomBy(8, { from: 2250, to: 7250 }, 3000, whole)).toEqual(whole);
  });
  it("is in the address", () => {
    expect(parseZoom(formatZoom({ from: 2000, to: 3000 }, whole), whole)).toEqual({ from: 2000, to: 3000 });
    expect(formatZoom(whole, whole)).toBeUndefined();
    expect(parseZoom(undefined, whole)).toEqual(whole);
  });
});

describe("scale", () => {
  it("is even while there is work", () => {
    const { place, folds } = scaleFor([{ from: 0, to: 100 }], { from: 0, to: 100 });
    expect([place(-5), place(25), place(200)]).toEqual([0, 0.25, 1]);
    expect(folds).toEqual([]);
  });

  it("folds long idle stretches", () => {
    const busy = [
      { from: 0, to: 10_000 },
      { from: 990_000, to: 1_000_000 },
    ];
    const { place, timeAt, folds } = scaleFor(busy, { from: 0, to: 1_000_000 });
    expect(folds).toMatchObject([{ from: 10_000, to: 990_000 }]);
    expect(place(10_000)).toBeCloseTo(0.475);
    expect(place(990_000)).toBeCloseTo(0.525);
    expect(place(1_000_000)).toBeCloseTo(1);
    expect(place(timeAt(0.25))).toBeCloseTo(0.25, 3);
  });
});
