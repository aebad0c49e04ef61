import { useQuery } from "@tanstack/react-query";
import { memo, type ReactNode, useDeferredValue, useMemo, useState } from "react";
import type { Row } from "../../api/executions.ts";
import { isCompleted } from "../../api/status.ts";
import type { WorkflowTask } from "../../api/workflow.ts";
import { workflowQuery } from "../queries.ts";
import { Items } from "./Items.tsx";
import type { Scale } from "./scale.ts";
import { segmentsOf, segmentsOfTask } from "./segments.ts";
import { TaskLine } from "./TaskLine.tsx";
import { decisiveOf, isEarlier, rowsOf, type TaskRow } from "./tasks.ts";

/** What all rows of a timeline need. */
export interface Shared {
  scale: Scale;
  now: number;
  /** The selected execution, and the task instance that it belongs to. */
  selected: string;
  instance: string | undefined;
  /** Executions on the way to the selected one: workflows among them are open at first. */
  open: Set<string>;
}

/** Rows for the tasks of a workflow. */
export function TaskRows({
  parent,
  depth,
  shared,
}: {
  parent: Row;
  depth: number;
  shared: Shared;
}): ReactNode {
  const data = useDeferredValue(useQuery(workflowQuery(parent.id)).data);
  const isOver = isCompleted(parent.status);
  const rows = useMemo(() => (data ? rowsOf(data, isOver) : []), [data, isOver]);
  return rows.map(row => (
    <Task
      key={row.key}
      row={row}
      depth={depth}
      shared={shared}
      isOfEarlierRun={row.task !== null && isEarlier(row.task, parent)}
    />
  ));
}

interface TaskProps {
  row: TaskRow;
  depth: number;
  shared: Shared;
  isOfEarlierRun: boolean;
}

const Task = memo(function Task({ row, depth, shared, isOfEarlierRun }: TaskProps): ReactNode {
  const { task } = row;
  const [isOpen, setOpen] = useState<boolean | null>(null);
  const decisive = decisiveOf(task);
  const leadsToSelected =
    decisive !== undefined &&
    // One item doesn't stand for the others.
    (decisive.id !== shared.selected || task?.items != null) &&
    (task?.id === shared.instance || (decisive.isWorkflow && shared.open.has(decisive.id)));
  const hasItems = task?.items != null;
  const tries = task?.items ? [] : (task?.executions ?? []);
  const hasMore = hasItems || tries.length > 1 || (decisive?.isWorkflow === true && !task?.items);
  const isShown = hasMore && (isOpen ?? leadsToSelected);
  return (
    <>
      <TaskLine
        name={row.name}
        note={isOfEarlierRun ? ["Earlier run", row.note].filter(Boolean).join(" · ") : row.note}
        status={task && !task.isSkipped ? task.status : null}
        isSkipped={task?.isSkipped}
        selects={decisive?.id}
        isSelected={!isShown && decisive !== undefined && decisive.id === shared.selected}
        isHeading={isShown && hasItems}
        depth={depth}
        opener={hasMore ? { isOpen: isShown, toggle: () => setOpen(!isShown) } : undefined}
        segments={task && !task.isSkipped ? segmentsOfTask(task, shared.now) : []}
        scale={shared.scale}
        time={timeOf(task)}
      />
      {isShown && task && <Inside task={task} tries={tries} depth={depth + 1} shared={shared} />}
    </>
  );
});

function timeOf(task: WorkflowTask | null): { from: number; to: number | null } | null {
  if (!task || task.started === null || task.isSkipped) return null;
  return { from: task.started, to: isCompleted(task.status) ? task.ended : null };
}

interface InsideProps {
  task: WorkflowTask;
  tries: Row[];
  depth: number;
  shared: Shared;
}

/** What a task is made of: its items, its tries, or the tasks of the workflow that it runs. */
function Inside({ task, tries, depth, shared }: InsideProps): ReactNode {
  const [only] = tries;
  if (task.items) return <Items task={task} depth={depth} shared={shared} />;
  if (tries.length === 1 && only) return <TaskRows parent={only} depth={depth} shared={shared} />;
  return tries.map((row, index) => (
    <ExecutionRow key={row.id} row={row} name={`Attempt ${index + 1}`} depth={depth} shared={shared} />
  ));
}

interface ExecutionProps {
  row: Row;
  name: string;
  depth: number;
  shared: Shared;
}

/** One try, or one item. */
export function ExecutionRow({ row, name, depth, shared }: ExecutionProps): ReactNode {
  const [isOpen, setOpen] = useState<boolean | null>(null);
  const isShown = row.isWorkflow && (isOpen ?? (shared.open.has(row.id) && shared.selected !== row.id));
  return (
    <>
      <TaskLine
        name={name}
        cause={isShown ? null : row.error}
        status={row.status}
        selects={row.id}
        isSelected={row.id === shared.selected}
        depth={depth}
        opener={row.isWorkflow ? { isOpen: isShown, toggle: () => setOpen(!isShown) } : undefined}
        segments={segmentsOf(row, shared.now)}
        scale={shared.scale}
        time={{ from: row.started, to: isCompleted(row.status) ? row.ended : null }}
      />
      {isShown && <TaskRows parent={row} depth={depth + 1} shared={shared} />}
    </>
  );
}
