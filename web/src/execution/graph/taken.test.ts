import { expect, it } from "vitest";
import type { WorkflowTask } from "../../api/generated.ts";
import { type Graph, taskOf } from "../../api/workflow.ts";
import { takenOf } from "./taken.ts";

function taken(edges: Graph["edges"], tasks: Partial<WorkflowTask>[]): string[] {
  const rest: WorkflowTask = { id: "", task: "", status: "succeeded", started: null, ended: null };
  const graph = { starts: [], nodes: [], edges };
  return [...takenOf({ graph, tasks: tasks.map(task => taskOf({ ...rest, ...task }, [])) })];
}

it("finds the edges of a transition that isn't the task's first", () => {
  const edges = [
    { from: "deploy", to: "announce", transition: 0 },
    { from: "deploy", to: "fail", transition: 1 },
    { from: "deploy", to: "page", transition: 1 },
  ];
  const tasks = ["fail", "page"].map((task, seq) => ({ task, seq, before: { deploy__t0: 0 } }));
  expect(taken(edges, tasks)).toEqual(["deploy__t1 fail", "deploy__t1 page"]);
});

it("tells two edges between the same tasks apart", () => {
  const edges = [0, 2].map(transition => ({ from: "a", to: "b", transition }));
  expect(taken(edges, [{ task: "b", seq: 1, before: { a__t1: 0 } }])).toEqual(["a__t2 b"]);
});

it("finds the edges of Mistral workflows and action chains", () => {
  const mistral = [{ from: "a", to: "b", transition: 1 }];
  expect(taken(mistral, [{ task: "b", seq: 1, before: { a: 0 } }])).toEqual(["a__t1 b"]);
  const chain = [
    { from: "a", to: "b", when: "succeeded" },
    { from: "a", to: "c", when: "failed" },
  ];
  expect(taken(chain, [{ task: "a", status: "failed" }, { task: "c" }])).toEqual(["a__t0 c"]);
});
