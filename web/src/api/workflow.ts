import { type Row, rowOf } from "./executions.ts";
import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, send } from "./request.ts";
import { isStatus, type Status } from "./status.ts";

/** The graph of a workflow. The designer makes one too, whose edges have no conditions. */
export interface Graph extends Omit<api.WorkflowGraph, "edges"> {
  edges: (Omit<api.WorkflowEdge, "when"> & Partial<api.WorkflowEdge>)[];
}

export type ItemCounts = Partial<Record<Status, number>>;

/** A task instance of a workflow: there is one for each time that the workflow comes to the task. */
export interface WorkflowTask {
  id: string;
  /** Number of the instance in the workflow; `null` in action chains. */
  seq: number | null;
  name: string;
  status: Status;
  started: number | null;
  ended: number | null;
  isSkipped?: boolean;
  /** Its tries, oldest first. A task with items has one item here, which explains the status. */
  executions: Row[];
  /** How many items have which status; `null` for a task without items. */
  items: ItemCounts | null;
  /** Number of the items that a completed task has never started. */
  unstartedItems?: number;
  /**
   * The transitions that led here, with the numbers of the instances that they came from. Orquesta names them
   * `TASK__tNUMBER`, and Mistral `TASK`.
   */
  before: Record<string, number>;
  /** The workflow that it runs, if it was read too. */
  workflow: Workflow | null;
}

/** The graph of a workflow, and its latest task instances. */
export interface Workflow {
  graph: Graph;
  tasks: WorkflowTask[];
  /** There are earlier instances. */
  truncated: boolean;
  /** For the request that reads what has changed since. */
  asOf: string | null;
  /** Set if cleanup or a failure branch has run. */
  rerunWarning?: string;
  /** If set, the warning applies only to a re-run from these tasks. */
  rerunWarningTasks?: string[];
}

export const NO_GRAPH: Graph = { starts: [], nodes: [], edges: [] };

/** Stands for a workflow that has no state on the server, such as one that a policy has delayed or canceled. */
const EMPTY: Workflow = {
  graph: NO_GRAPH,
  tasks: [],
  truncated: false,
  asOf: null,
};

/** Reads a workflow and those below it down to `depth`, or only the tasks that have changed since. */
export async function getWorkflow(
  id: string,
  options: { depth?: number; changedSince?: string; signal?: AbortSignal } = {},
): Promise<Workflow> {
  const { depth, changedSince, signal } = options;
  const body = await orMissing(
    request("GET /api/v1/executions/{id}/workflow", {
      path: { id },
      query: { view: "row", depth, changed_since: changedSince },
      signal,
    }),
  );
  return body ? workflowOf(body) : EMPTY;
}

function workflowOf(body: api.WorkflowView): Workflow {
  const tasks = body.tasks.map(task => taskOf(task, (task.executions ?? []).map(rowOf)));
  return {
    graph: body.graph ?? NO_GRAPH,
    tasks,
    truncated: body.truncated,
    asOf: body.as_of ?? null,
    rerunWarning: body.rerun_warning ?? undefined,
    rerunWarningTasks: body.rerun_warning_tasks ?? undefined,
  };
}

export function taskOf(body: api.WorkflowTask, executions: Row[]): WorkflowTask {
  const time = (text: string | null): number | null => (text ? Date.parse(text) : null);
  const latest = executions.at(-1);
  const counts = Object.entries(body.item_counts ?? {}).filter(([status]) => isStatus(status));
  const items = body.item_counts && !body.skipped ? Object.fromEntries(counts) : null;
  // Workflows have statuses of their own between two tries.
  const own = isStatus(body.status) ? body.status : "running";
  return {
    id: body.id ?? body.task,
    seq: body.seq ?? null,
    name: body.task,
    status: items ? own : (latest?.status ?? own),
    started: time(body.started) ?? executions[0]?.started ?? null,
    ended: time(body.ended) ?? latest?.ended ?? null,
    executions,
    items,
    unstartedItems: body.item_counts?.null,
    before: body.before ?? {},
    isSkipped: body.skipped ?? undefined,
    workflow: body.workflow ? workflowOf(body.workflow) : null,
  };
}

/** Adds what has changed to a workflow that was read before. */
export function mergeWorkflow(known: Workflow, changed: Workflow): Workflow {
  const tasks = new Map(known.tasks.map(task => [task.id, task]));
  for (const task of changed.tasks) tasks.set(task.id, task);
  return { ...changed, tasks: [...tasks.values()], truncated: known.truncated || changed.truncated };
}

/** A page of a task's items. */
export interface ItemPage {
  rows: Row[];
  /** Number of all items in this list. */
  total: number;
}

export const ITEMS_PAGE = 100;

/** Lists the items of a task, either those that failed or the others, from an offset on. */
export async function listItems(
  task: string,
  options: { failed: boolean; offset: number },
  signal?: AbortSignal,
): Promise<ItemPage> {
  const status = "failed,timeout,abandoned";
  const { body, headers } = await send("GET /api/v1/executions", {
    query: {
      task_execution: task,
      // Users who have only shared actions may ask for these.
      viewable: true,
      view: "row",
      sort_asc: "true",
      limit: ITEMS_PAGE,
      offset: options.offset,
      status: options.failed ? status : undefined,
      "not.status": options.failed ? undefined : status,
    },
    signal,
  });
  return { rows: body.map(rowOf), total: Number(headers.get("X-Total-Count")) };
}
