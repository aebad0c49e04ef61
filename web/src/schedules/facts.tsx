/** The facts about a job that both its row and its action's page show. */
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Schedule } from "../api/schedules.ts";
import { duration } from "../time/format.ts";
import { ZonedTime } from "../time/Time.tsx";
import { STATES } from "./states.ts";
import "./schedules.css";

export function JobState({ job }: { job: Schedule }): ReactNode {
  const [word, group] = STATES[job.state];
  return (
    <span className="state" data-group={group}>
      {word}
    </span>
  );
}

export function JobCause({ job: { cause, execution } }: { job: Schedule }): ReactNode {
  if (!cause) return null;
  return (
    <p className="job-cause" title={cause}>
      {execution ? (
        <Link to="/executions/$id" params={{ id: execution }} search={{}}>
          {cause}
        </Link>
      ) : (
        cause
      )}
    </p>
  );
}

export function JobTimes({ job }: { job: Schedule }): ReactNode {
  return (
    <>
      <p className="job-words">{job.schedule}</p>
      <small>
        {job.next_time ? (
          <>
            Next: <ZonedTime at={Date.parse(job.next_time)} zone={job.timezone} />
          </>
        ) : (
          "No next run"
        )}
      </small>
      {job.alerts_nobody && job.next_time && job.may_edit && (
        <p>
          <small>
            <Link
              className="job-unwatched"
              to="/actions/$ref"
              params={{ ref: job.action }}
              search={{ open: "notify" }}
            >
              No route reports its failures
            </Link>
          </small>
        </p>
      )}
      {job.warning && <p className="job-warning">{job.warning}</p>}
    </>
  );
}

export function JobDuration({ job }: { job: Schedule }): ReactNode {
  const { duration_ms: last, usual_duration_ms: usual } = job;
  if (typeof last !== "number") return null;
  return (
    <>
      <p className={job.is_slow ? "job-slow" : undefined} title="Duration of the last successful run">
        {duration(last)}
        {job.is_slow && ", slow"}
      </p>
      {typeof usual === "number" && <small>usually {duration(usual)}</small>}
    </>
  );
}
