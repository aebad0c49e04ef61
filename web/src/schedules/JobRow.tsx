import { useMutation, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { memo, type ReactNode, useState } from "react";
import { runSchedule, type Schedule } from "../api/schedules.ts";
import { MuteDialog } from "../rules/brakes/MuteButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Hours, JobDay } from "./DayChart.tsx";
import { JobCause, JobDuration, JobState, JobTimes } from "./facts.tsx";
import { SCHEDULES_KEY } from "./queries.ts";
import { Runs } from "./Runs.tsx";
import type { Day } from "./timeline.ts";

export const JobRow = memo(function JobRow({ job, day }: { job: Schedule; day: Day }): ReactNode {
  return (
    <tr>
      <td className="job-name">
        <Link to="/rules/$ref" params={{ ref: job.ref }} title={job.description ?? undefined}>
          {job.ref}
        </Link>
        <JobState job={job} />
        <small>
          <Link to="/actions/$ref" params={{ ref: job.action }}>
            {job.action}
          </Link>
        </small>
        <JobCause job={job} />
      </td>
      <td className="job-times">
        <JobTimes job={job} />
      </td>
      <td>
        <Runs job={job} />
      </td>
      <td className="job-duration">
        <JobDuration job={job} />
      </td>
      <td className="job-day">
        <JobDay job={job} day={day} />
        <Hours day={day} />
      </td>
      <td className="job-controls">
        <Controls job={job} />
      </td>
    </tr>
  );
});

function Controls({ job }: { job: Schedule }): ReactNode {
  const client = useQueryClient();
  const [isMuting, setMuting] = useState(false);
  const running = useMutation({
    mutationFn: () => runSchedule(job.ref),
    onSettled: () => void client.invalidateQueries({ queryKey: SCHEDULES_KEY }),
  });
  const isStopped = ["muted", "suspended", "disabled"].includes(job.state);
  const start = running.data;
  return (
    <>
      <div>
        {job.may_run && !isStopped && (
          <button
            type="button"
            className="button"
            disabled={running.isPending}
            // The second click of a double click may come after the response.
            onClick={event => event.detail < 2 && running.mutate()}
          >
            <Icon name="play" /> Run now
          </button>
        )}
        {job.may_mute && !isStopped && (
          <button type="button" className="button quiet" onClick={() => setMuting(true)}>
            Mute
          </button>
        )}
        {job.may_edit && (
          <Link
            to="/actions/$ref"
            params={{ ref: job.action }}
            search={{ open: "schedule", schedule: job.ref }}
            className="button quiet"
          >
            Edit
          </Link>
        )}
      </div>
      {running.error && <p role="alert">{running.error.message}</p>}
      {start && (
        <p role={start.status === "failed" ? "alert" : "status"}>
          {start.execution && job.runs ? (
            <Link to="/executions/$id" params={{ id: start.execution }} search={{}}>
              {start.message}
            </Link>
          ) : (
            start.message
          )}
        </p>
      )}
      {isMuting && <MuteDialog rule={job} onClose={() => setMuting(false)} />}
    </>
  );
}
