import { isFailed } from "../api/status.ts";
import type { WorkflowTask } from "../api/workflow.ts";

const isFailCommand = (task: WorkflowTask): boolean => task.name === "fail" && task.executions.length === 0;

function sourcesOf(task: WorkflowTask, tasks: WorkflowTask[]): WorkflowTask[] {
  const numbers = Object.values(task.before);
  return tasks.filter(({ seq }) => seq !== null && numbers.includes(seq));
}

/** Returns the task whose failure made a workflow fail; `undefined` if the workflow failed for another reason. */
export function findFailedTask(tasks: WorkflowTask[]): WorkflowTask | undefined {
  // In Orquesta, a transition from a failed task handles the failure.
  const transitions = tasks.flatMap(task => Object.entries(task.before));
  const handled = new Set<number | null>(
    transitions.flatMap(([name, seq]) => (/__t\d+$/.test(name) ? [seq] : [])),
  );
  const failed = tasks.filter(task => isFailed(task.status) && !handled.has(task.seq));
  const last = failed.sort((a, b) => (a.ended ?? 0) - (b.ended ?? 0)).at(-1);
  if (!last || !isFailCommand(last)) return last;
  // The nearest failure on the way to the command. The loop also visits what it adds to the set.
  const earlier = new Set(sourcesOf(last, tasks));
  for (const task of earlier) {
    if (isFailed(task.status)) return task;
    for (const source of sourcesOf(task, tasks)) earlier.add(source);
  }
  return undefined;
}

/** Returns the task whose transition ran the `fail` command. */
export function findFailCaller(tasks: WorkflowTask[]): WorkflowTask | undefined {
  const command = tasks.findLast(isFailCommand);
  return command && sourcesOf(command, tasks)[0];
}
