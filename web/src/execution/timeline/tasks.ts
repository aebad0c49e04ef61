import type { Row } from "../../api/executions.ts";
import { isFailed, type Status, wordFor } from "../../api/status.ts";
import type { ItemCounts, Workflow, WorkflowTask } from "../../api/workflow.ts";
import { CLEANUP_SECTIONS } from "../../catalog/cleanup.ts";
import { cleanupTasks } from "../cleanupTasks.ts";

/** A row of the timeline. */
export interface TaskRow {
  key: string;
  name: string;
  /** Says more than the name, for example how many items have failed. */
  note: string;
  /** `null` if the task hasn't begun. */
  task: WorkflowTask | null;
}

/** Returns the task instances in the order in which they began, then the tasks still to come. Cleanup is last. */
export function rowsOf(workflow: Workflow, isOver: boolean): TaskRow[] {
  // A transition without `do` leads to the command `continue`, which does nothing.
  const hidden = workflow.graph.nodes.find(node => node.kind === "command" && node.name === "continue");
  const begun = workflow.tasks
    .filter(task => task.name !== hidden?.name)
    .map(task => ({ key: task.id, name: task.name, note: noteOf(task), task }));
  const names = new Set(begun.map(row => row.name));
  const planned = isOver
    ? []
    : workflow.graph.nodes
        .filter(node => node.kind === "task" && !names.has(node.name))
        .map(node => ({ key: node.name, name: node.name, note: "", task: null }));
  const cleanup = cleanupTasks(workflow.graph);
  const phase = ({ name }: TaskRow): number => [undefined, ...CLEANUP_SECTIONS].indexOf(cleanup.get(name));
  const rows = [...begun, ...planned].sort((a, b) => phase(a) - phase(b));
  return rows.map(row => {
    const note = ["Cleanup", row.note].filter(Boolean).join(": ");
    return cleanup.has(row.name) ? { ...row, note } : row;
  });
}

/** Returns the execution to show when the task is selected. */
export function decisiveOf(task: WorkflowTask | null): Row | undefined {
  return task?.executions.at(-1);
}

/** Returns `true` for a task of an execution that this re-run continues. */
export function isEarlier(task: WorkflowTask, run: Row): boolean {
  return task.ended !== null && task.ended < run.started;
}

function noteOf({ items, unstartedItems, executions }: WorkflowTask): string {
  const unstarted = unstartedItems && `${unstartedItems.toLocaleString("en")} not started`;
  if (items) return [countsText(items), unstarted].filter(Boolean).join(", ");
  return executions.length > 1 ? `${executions.length} attempts` : "";
}

/** Returns how many items have which status, as `2 failed, 98 succeeded`. */
function countsText(counts: ItemCounts): string {
  const entries = Object.entries(counts) as [Status, number][];
  entries.sort(([a], [b]) => Number(isFailed(b)) - Number(isFailed(a)));
  return entries
    .map(
      ([status, count]) =>
        `${count.toLocaleString("en")} ${status === "pending" ? "awaiting approval" : wordFor(status).toLowerCase()}`,
    )
    .join(", ");
}
