import type { Row } from "../../api/executions.ts";
import { type Group, groupOf, isCompleted } from "../../api/status.ts";
import type { WorkflowTask } from "../../api/workflow.ts";
import type { Span } from "./scale.ts";

/** A part of a bar. */
export interface Segment extends Span {
  group: Group;
}

/** Divides an execution's time into waiting, running and asking; what ran has the colour of the outcome. */
export function segmentsOf(row: Row, now: number): Segment[] {
  const segments: Segment[] = [];
  row.phases.forEach((phase, index) => {
    if (isCompleted(phase.status)) return;
    const to = row.phases[index + 1]?.at ?? row.ended ?? now;
    const during = groupOf(phase.status);
    const group = during === "active" && isCompleted(row.status) ? groupOf(row.status) : during;
    const last = segments.at(-1);
    if (last?.group === group && last.to === phase.at) last.to = to;
    else if (to > phase.at) segments.push({ from: phase.at, to, group });
  });
  if (segments.length === 0)
    segments.push({ from: row.started, to: row.ended ?? now, group: groupOf(row.status) });
  return segments;
}

/** Returns the parts of a task's bar: those of each try, or one for all items. */
export function segmentsOfTask(task: WorkflowTask, now: number): Segment[] {
  if (!task.items) return task.executions.flatMap(row => segmentsOf(row, now));
  const from = task.started ?? task.executions[0]?.started;
  if (from === undefined) return [];
  const to = isCompleted(task.status) ? (task.ended ?? now) : now;
  return [{ from, to, group: groupOf(task.status) }];
}

/** Returns the stretches in which something ran. */
export function busySpans(tasks: WorkflowTask[], now: number): Span[] {
  return tasks.flatMap(task =>
    segmentsOfTask(task, now).filter(({ group }) => group !== "waiting" && group !== "asking"),
  );
}
