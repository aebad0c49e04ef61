import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { Schedule, ScheduledRun } from "../api/schedules.ts";
import { duration } from "../time/format.ts";
import { Time } from "../time/Time.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { labelOf, summaryOf } from "./states.ts";

const PLACES = 20;
const PITCH = 7;
const HEIGHT = 18;
const MIN_HEIGHT = 4;

/** The latest outcomes of a job, which open as a list. */
export function Runs({ job }: { job: Schedule }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const { runs } = job;
  if (!runs) return <small>You can't view its runs</small>;
  if (runs.length === 0) return <small>No runs yet</small>;
  return (
    <>
      <button type="button" className="job-runs" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        <Bars runs={runs} />
        <small>{summaryOf(runs)}</small>
      </button>
      {isOpen && <RunList job={job} onClose={() => setOpen(false)} />}
    </>
  );
}

/** Each bar's height is the run's duration. A dot marks trouble, and a run without a duration is hollow. */
function Bars({ runs }: { runs: ScheduledRun[] }): ReactNode {
  const longest = Math.max(1, ...runs.map(run => run.duration_ms ?? 0));
  return (
    <svg viewBox={`0 0 ${PLACES * PITCH} ${HEIGHT + 6}`} aria-hidden="true">
      <path d={`M0 ${HEIGHT - 0.5}h${PLACES * PITCH}`} />
      {runs.map((run, index) => {
        const [word, group] = labelOf(run);
        const took = run.duration_ms ?? null;
        const height = took === null ? HEIGHT / 2 : Math.max(MIN_HEIGHT, (took / longest) * HEIGHT);
        const x = index * PITCH;
        return (
          <g key={x} data-group={group}>
            <title>{took === null ? word : `${word}: ${duration(took)}`}</title>
            <rect
              x={x + 0.5}
              y={HEIGHT - height + 0.5}
              width={4}
              height={height - 1}
              fillOpacity={took === null ? 0 : 1}
            />
            {(group === "failed" || group === "waiting") && <circle cx={x + 2.5} cy={HEIGHT + 4} r={1.25} />}
          </g>
        );
      })}
    </svg>
  );
}

function RunList({ job, onClose }: { job: Schedule; onClose: () => void }): ReactNode {
  return (
    <Dialog title={`Last runs of ${job.ref}`} onClose={onClose}>
      <p>
        Last success: {job.last_success ? <Time at={Date.parse(job.last_success)} /> : "none"}.
        {job.success_within && ` Each run is expected to succeed within ${job.success_within}.`}
      </p>
      <ol className="short-list job-run-list">
        {job.runs?.toReversed().map(run => {
          const [word, group] = labelOf(run);
          const time = <Time at={Date.parse(run.at)} />;
          return (
            <li key={`${run.at} ${run.execution}`}>
              <span className="state" data-group={group}>
                {word}
              </span>
              {typeof run.duration_ms === "number" && duration(run.duration_ms)}
              <span>
                {run.execution ? (
                  <Link to="/executions/$id" params={{ id: run.execution }} search={{}}>
                    {time}
                  </Link>
                ) : (
                  time
                )}
              </span>
              {run.cause && <p>{run.cause}</p>}
            </li>
          );
        })}
      </ol>
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  );
}
