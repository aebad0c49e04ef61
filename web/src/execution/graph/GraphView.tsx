import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useMemo } from "react";
import type { Row } from "../../api/executions.ts";
import type { WorkflowTask } from "../../api/workflow.ts";
import { StatusIcon } from "../../status/StatusIcon.tsx";
import { blockingError } from "../../ui/blockingError.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { workflowQuery } from "../queries.ts";
import { decisiveOf } from "../timeline/tasks.ts";
import { Lines } from "./Lines.tsx";
import type { Box } from "./layout.ts";
import { takenOf } from "./taken.ts";
import { useLayout } from "./useLayout.ts";

/** The whole definition of a workflow, with what has run and the paths that were taken. */
export function GraphView({ root, selected }: { root: Row; selected: string }): ReactNode {
  const workflow = useQuery(workflowQuery(root.id));
  const layout = useLayout(workflow.data?.graph);
  const taken = useMemo(() => workflow.data && takenOf(workflow.data), [workflow.data]);
  const fault = blockingError(workflow);
  if (fault) return <Failure error={fault} retry={workflow.refetch} />;
  if (!layout) return <Skeleton />;
  return (
    <div className="graph">
      <div style={{ width: layout.width, height: layout.height }}>
        <Lines layout={layout} isStrong={line => taken?.has(line.transition) ?? false} />
        <ul>
          {layout.boxes.map(box => {
            const instances = workflow.data?.tasks.filter(task => task.name === box.name) ?? [];
            const next = layout.lines.filter(line => line.from === box.name).map(line => line.to);
            return <Node key={box.name} box={box} instances={instances} next={next} selected={selected} />;
          })}
        </ul>
      </div>
    </div>
  );
}

interface NodeProps {
  box: Box;
  /** More than one if the workflow came here several times. */
  instances: WorkflowTask[];
  next: string[];
  selected: string;
}

function Node({ box, instances, next, selected }: NodeProps): ReactNode {
  const latest = instances.at(-1);
  const target = decisiveOf(latest ?? null)?.id;
  const isSelected = instances.some(task => task.executions.some(row => row.id === selected));
  const note = noteOf(instances);
  const content = (
    <>
      {latest && !latest.isSkipped && <StatusIcon status={latest.status} label />}
      <span className="graph-name">
        <span>{box.name}</span>
        {note && <small>{note}</small>}
      </span>
      {next.length > 0 && <span className="offscreen"> leads to {next.join(", ")}</span>}
    </>
  );
  const style = { left: box.x, top: box.y, width: box.width, height: box.height };
  return (
    <li style={style} data-selected={isSelected} data-begun={latest !== undefined} data-task={box.isTask}>
      {target ? (
        <Link to="." search={old => ({ ...old, task: target, line: undefined })} replace resetScroll={false}>
          {content}
        </Link>
      ) : (
        <span>{content}</span>
      )}
    </li>
  );
}

function noteOf(instances: WorkflowTask[]): string {
  const latest = instances.at(-1);
  if (latest?.isSkipped) return "Skipped";
  const count = Object.values(latest?.items ?? {}).reduce(
    (total, number) => total + number,
    latest?.unstartedItems ?? 0,
  );
  const items = latest?.items ? `${count.toLocaleString("en")} ${count === 1 ? "item" : "items"}` : "";
  return instances.length > 1 ? `${items} × ${instances.length}`.trim() : items;
}
