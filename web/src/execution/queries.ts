import { type QueryClient, queryOptions } from "@tanstack/react-query";
import { getExecution, getResult, listExecutions, type Row } from "../api/executions.ts";
import { rowOfExecution } from "../api/raw.ts";
import { groupOf, isCompleted, isFailed } from "../api/status.ts";
import { getWorkflow, mergeWorkflow, type Workflow, type WorkflowTask } from "../api/workflow.ts";
import { cleanupTasks } from "./cleanupTasks.ts";
import { findFailedTask } from "./failedTask.ts";
import { decisiveOf } from "./timeline/tasks.ts";

export const executionQuery = (id: string) =>
  queryOptions({ queryKey: ["execution", id], queryFn: ({ signal }) => getExecution(id, signal) });

/** The result of an execution, which changes only with its status. */
export const resultQuery = (id: string, status: string) =>
  queryOptions({
    queryKey: ["result", id, status],
    // An absent result is `null` here, as `undefined` would mean that nothing was read.
    queryFn: async ({ signal }) => (await getResult(id, signal)).result ?? null,
  });

/** Levels of workflows that are read together: most failures are not deeper. */
const READ_DEPTH = 3;

/** The tasks of a workflow. When it is read again, only what has changed is sent. */
export const workflowQuery = (id: string) =>
  queryOptions({
    queryKey: ["workflow", id],
    queryFn: async ({ client, signal }) => {
      const known = client.getQueryData<Workflow>(["workflow", id]);
      if (known?.asOf) {
        const changed = await getWorkflow(id, { changedSince: known.asOf, signal });
        return mergeWorkflow(known, changed);
      }
      const workflow = await getWorkflow(id, { depth: READ_DEPTH, signal });
      keepBelow(client, workflow);
      return workflow;
    },
  });

/** Makes the workflows that came with another one known by themselves. */
function keepBelow(client: QueryClient, workflow: Workflow): void {
  for (const { executions, workflow: below } of workflow.tasks) {
    const execution = executions.at(-1);
    if (!below || !execution) continue;
    client.setQueryData(["workflow", execution.id], known => known ?? below);
    keepBelow(client, below);
  }
}

/** Deepest nesting of workflows that is followed. */
const MAX_DEPTH = 20;

/**
 * Follows a workflow down to the execution that explains its state: the one that made it fail, or that began last
 * of those that are under way. Returns the executions on the way, the deepest last.
 */
export async function findDecisive(client: QueryClient, root: Row): Promise<Row[]> {
  const path: Row[] = [];
  for (let parent = root; parent.isWorkflow && path.length < MAX_DEPTH;) {
    const { tasks, graph } = await client.fetchQuery({
      ...workflowQuery(parent.id),
      staleTime: 2000,
    });
    const cleanup = cleanupTasks(graph);
    const main = tasks.filter(task => !cleanup.has(task.name));
    const next = decisiveOf((isFailed(root.status) ? findFailedTask(main) : lastActive(tasks)) ?? null);
    if (!next) break;
    path.push(next);
    parent = next;
  }
  return path;
}

function lastActive(tasks: WorkflowTask[]): WorkflowTask | undefined {
  const open = tasks.filter(task => !isCompleted(task.status));
  const order = { asking: 2, active: 1 } as Record<string, number>;
  open.sort(
    (a, b) =>
      (order[groupOf(a.status)] ?? 0) - (order[groupOf(b.status)] ?? 0) ||
      (a.started ?? 0) - (b.started ?? 0),
  );
  return open.at(-1);
}

/** Returns the executions between `root` and a descendant, that one last. */
export async function findPath(client: QueryClient, root: string, id: string): Promise<Row[]> {
  const path: Row[] = [];
  for (let next: string | null = id; next && next !== root && path.length < MAX_DEPTH;) {
    const row: Row = rowOfExecution(await client.fetchQuery({ ...executionQuery(next), staleTime: 30_000 }));
    path.unshift(row);
    next = row.parent;
  }
  return path;
}

/** Returns the newest execution of the same action that succeeded before this one. */
export async function findLastSuccess(row: Row, signal: AbortSignal): Promise<Row | null> {
  const filter = { action: row.action, status: ["succeeded" as const], tasks: true, before: row.started };
  const page = await listExecutions(filter, { limit: 1, signal });
  return page.rows[0] ?? null;
}
