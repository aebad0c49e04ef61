import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useMemo, useRef, useState } from "react";
import type { Schedule } from "../api/schedules.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";
import { BrakeList } from "../rules/brakes/BrakeList.tsx";
import { useZone } from "../time/zone.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { useRowLimit } from "../ui/useRowLimit.tsx";
import { hasWords } from "../ui/words.ts";
import { DayChart, Hours } from "./DayChart.tsx";
import { JobRow } from "./JobRow.tsx";
import { NewSchedule } from "./NewSchedule.tsx";
import { schedulesQuery } from "./queries.ts";
import { STATES } from "./states.ts";
import { type Day, dayFrom, slotOf } from "./timeline.ts";

const route = getRouteApi("/schedules");

/** All scheduled jobs, those in trouble first. */
export function SchedulesPage(): ReactNode {
  const { q = "", state } = route.useSearch();
  const navigate = route.useNavigate();
  const { data, error, isPending, refetch, dataUpdatedAt } = useQuery(schedulesQuery());
  const text = useDeferredValue(q);
  const all = data ?? [];
  const found = all.filter(job => hasWords(text, [job.ref, job.action, job.description, job.schedule]));
  const shown = found.filter(job => !state || job.state === state);
  const [zone, first] = [useZone(), slotOf(dataUpdatedAt)];
  const day = useMemo(() => dayFrom(first, zone), [first, zone]);
  return (
    <div className="page schedules">
      <header>
        <h1>Schedules</h1>
        <SearchField
          name="Search schedules"
          placeholder="Name, action or schedule"
          text={q}
          onChange={q => void navigate({ search: old => ({ ...old, q }), replace: true })}
        />
        {usePacksFor("rule").length > 0 && <NewSchedule />}
      </header>
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} asOf={data ? dataUpdatedAt : undefined} />}
      {data?.length === 0 && (
        <Notice title="No schedules yet">
          <p>A schedule is a rule whose trigger is a timer. To turn a crontab into a pack of them, run:</p>
          <pre>squall pack new jobs --from-crontab FILE</pre>
        </Notice>
      )}
      {all.length > 0 && <StateFilter jobs={found} />}
      {all.length > 0 && shown.length === 0 && (
        <Notice title="No schedules match">
          <Link to="/schedules" className="button">
            Show all
          </Link>
        </Notice>
      )}
      {shown.length > 0 && (
        <>
          <BrakeList among={shown} />
          <DayChart jobs={shown} day={day} />
          <JobTable jobs={shown} day={day} list={`schedules ${state} ${text}`} />
        </>
      )}
    </div>
  );
}

function StateFilter({ jobs }: { jobs: Schedule[] }): ReactNode {
  const search = route.useSearch();
  const rest = search.q ? { q: search.q } : {};
  return (
    <nav className="tabs" aria-label="States">
      <Link to="/schedules" search={rest} activeOptions={{ exact: true }}>
        All {jobs.length.toLocaleString("en")}
      </Link>
      {Object.entries(STATES).map(([state, [word, group]]) => {
        const count = jobs.filter(job => job.state === state).length;
        if (count === 0 && state !== search.state) return null;
        return (
          <Link key={state} to="/schedules" search={{ ...rest, state }}>
            <span className="state" data-group={group}>
              {word} {count.toLocaleString("en")}
            </span>
          </Link>
        );
      })}
    </nav>
  );
}

function JobTable({ jobs, day, list }: { jobs: Schedule[]; day: Day; list: string }): ReactNode {
  const [limit, more] = useRowLimit(list, jobs.length);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  // Rows keep their order under the pointer, or a click could run the wrong job.
  const [places, setPlaces] = useState<Map<string, number>>();
  const placeOf = (job: Schedule): number => places?.get(job.id) ?? places?.size ?? 0;
  return (
    <>
      <table
        className="jobs"
        aria-label="Schedules"
        ref={table}
        onPointerEnter={() => setPlaces(new Map(jobs.map((job, place) => [job.id, place])))}
        onPointerLeave={() => setPlaces(undefined)}
      >
        <thead>
          <tr>
            <th>Job</th>
            <th>Schedule</th>
            <th>Last 20 runs</th>
            <th>Duration</th>
            <th className="job-day">
              <span className="offscreen">Next 24 hours</span>
              <Hours day={day} />
            </th>
            <th>
              <span className="offscreen">Controls</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {jobs
            .toSorted((one, other) => placeOf(one) - placeOf(other))
            .slice(0, limit)
            .map(job => (
              <JobRow key={job.id} job={job} day={day} />
            ))}
        </tbody>
      </table>
      {more}
    </>
  );
}
