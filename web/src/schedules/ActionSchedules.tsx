import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { JobCause, JobDuration, JobState, JobTimes } from "./facts.tsx";
import { schedulesQuery } from "./queries.ts";
import { Runs } from "./Runs.tsx";

const MAX_SHOWN = 3;

/** The jobs that run an action, those in trouble first. */
export function ActionSchedules({ action }: { action: string }): ReactNode {
  const { data, error } = useQuery({ ...schedulesQuery(action), enabled: useCan("rule_list") === true });
  if (!data?.length && !error) return null;
  return (
    <section className="action-schedules" aria-label="Schedules">
      <h2>Schedules</h2>
      {error && <p>Can't load the schedules: {error.message}</p>}
      <ul className="jobs">
        {data?.slice(0, MAX_SHOWN).map(job => (
          <li key={job.id}>
            <div className="job-name">
              <Link to="/schedules" search={{ q: job.ref }}>
                {job.ref}
              </Link>
              <JobState job={job} />
              <JobCause job={job} />
              <JobTimes job={job} />
            </div>
            <div>
              <Runs job={job} />
            </div>
            <div>
              <JobDuration job={job} />
            </div>
          </li>
        ))}
      </ul>
      {data && data.length > MAX_SHOWN && (
        <Link to="/schedules" search={{ q: action }}>
          All {data.length.toLocaleString("en")} schedules
        </Link>
      )}
    </section>
  );
}
