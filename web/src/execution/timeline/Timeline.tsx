import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useMemo, useRef } from "react";
import type { Row } from "../../api/executions.ts";
import { useNow } from "../../time/clock.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { workflowQuery } from "../queries.ts";
import { useStepWord } from "../stepWord.ts";
import { Ruler } from "./Ruler.tsx";
import { scaleFor } from "./scale.ts";
import { busySpans } from "./segments.ts";
import { TaskRows } from "./TaskRows.tsx";
import { useTaskKeys } from "./useTaskKeys.ts";
import { useZoom } from "./useZoom.ts";
import "./timeline.css";

interface Props {
  root: Row;
  selected: string;
  path: Row[];
  /** See `RunSearch`. */
  zoom: string | undefined;
}

/** The tasks of a workflow in the order in which they began, with bars for their times. */
export function Timeline({ root, selected, path, zoom }: Props): ReactNode {
  const workflow = useQuery(workflowQuery(root.id));
  const { Step, step } = useStepWord();
  const ticking = useNow(root.ended === null);
  // There may be a thousand rows. What somebody does comes before their changes.
  const now = useDeferredValue(root.ended ?? Math.max(ticking, root.started + 1));
  const tasks = useDeferredValue(workflow.data?.tasks);
  const whole = useMemo(() => ({ from: root.started, to: now }), [root.started, now]);
  const table = useRef<HTMLTableElement>(null);
  const zoomed = useZoom(zoom, whole, table);
  useTaskKeys(table);
  const { from, to } = zoomed.range;
  const scale = useMemo(() => scaleFor(busySpans(tasks ?? [], now), { from, to }), [tasks, now, from, to]);
  const open = useMemo(() => new Set(path.map(row => row.id)), [path]);
  const instance = path.at(-1)?.task?.instance;
  const shared = useMemo(
    () => ({ scale, now, selected, instance, open }),
    [scale, now, selected, instance, open],
  );
  if (workflow.error && !workflow.data) return <Failure error={workflow.error} retry={workflow.refetch} />;
  if (!workflow.data) return <Skeleton />;
  return (
    <div className="timeline">
      <table ref={table}>
        <thead>
          <tr>
            <th>{Step}</th>
            <Ruler scale={scale} whole={whole} isOver={root.ended !== null} zoom={zoomed} />
            <th className="took">Duration</th>
          </tr>
        </thead>
        <tbody>
          <TaskRows parent={root} depth={0} shared={shared} />
        </tbody>
      </table>
      {workflow.data.truncated && (
        <p>
          Not all {step}s are shown.{" "}
          <Link to="/executions" search={{ parent: root.id }}>
            View all their executions
          </Link>
        </p>
      )}
    </div>
  );
}
