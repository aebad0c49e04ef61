import { isFailed } from "../../api/status.ts";
import type { Graph, Workflow, WorkflowTask } from "../../api/workflow.ts";
import { transitionName } from "./layout.ts";

type Edge = Graph["edges"][number];

/** Returns the transitions that were taken, as the layout names them. */
export function takenOf({ graph, tasks }: Pick<Workflow, "graph" | "tasks">): Set<string> {
  const parallel = new Map<string, Edge[]>();
  for (const edge of graph.edges) {
    const key = `${edge.from} ${edge.to}`;
    parallel.set(key, [...(parallel.get(key) ?? []), edge]);
  }
  const between = (from: string, to: string): Edge[] => parallel.get(`${from} ${to}`) ?? [];
  const edgesTo = (task: WorkflowTask, previous: WorkflowTask | undefined): Edge[] => {
    // An action chain runs one task at a time, and records no transitions.
    if (task.seq === null) {
      if (!previous) return [];
      const outcome = isFailed(previous.status) ? "failed" : "succeeded";
      return between(previous.name, task.name).filter(edge => edge.when === outcome);
    }
    return Object.keys(task.before).flatMap(key => {
      // Orquesta numbers the edges between the same two tasks. Mistral records only the source.
      const [, from, number] = /^(.*)__t(\d+)$/.exec(key) ?? [];
      return from === undefined ? between(key, task.name) : (between(from, task.name)[Number(number)] ?? []);
    });
  };
  return new Set(tasks.flatMap((task, index) => edgesTo(task, tasks[index - 1])).map(transitionName));
}
