import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { type ClusterStatus, lacksMajority, type Work } from "../api/cluster.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { STATUSES } from "../status/status.ts";
import { useNow } from "../time/clock.ts";
import { Lasting } from "../time/Time.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { diagnose, type Problem } from "./diagnose.ts";
import { Nodes } from "./Nodes.tsx";
import { groupQuery, ownHealthQuery, workQuery } from "./queries.ts";
import "./cluster.css";

/** Whether all is well, and what helps if it isn't; then the nodes, their duties and the work. */
export function ClusterPage(): ReactNode {
  const group = useQuery(groupQuery);
  const work = useQuery(workQuery);
  const health = useQuery(ownHealthQuery);
  const now = useNow(true);
  const { status, nodes } = group.data ?? {};
  // Without a majority, nobody knows which nodes run.
  const isCurrent = status !== undefined && !lacksMajority(status);
  const problems = diagnose(
    { health: health.data, isUnreachable: health.isError, status, nodes, work: work.data },
    now,
  );
  return (
    <div className="page cluster">
      <header>
        <h1>Cluster</h1>
      </header>
      <Summary
        problems={problems}
        isWhole={group.isSuccess && health.isSuccess && (work.isSuccess || work.isError)}
      />
      {group.isPending && <Skeleton />}
      {group.error && (
        <Failure error={group.error} retry={group.refetch} asOf={group.dataUpdatedAt || undefined} />
      )}
      {nodes && isCurrent && <Nodes nodes={nodes} />}
      {work.data && <WorkCounts work={work.data} />}
      {isCurrent && <Duties status={status} />}
    </div>
  );
}

/** `isWhole` says that everything could be read that is needed to say that all is well. */
function Summary({ problems, isWhole }: { problems: Problem[]; isWhole: boolean }): ReactNode {
  if (problems.length === 0) return isWhole && <p className="all-well">The cluster is healthy.</p>;
  return (
    <ul className="problems" aria-label="Problems">
      {problems.map(({ title, help, hasAbandoned }) => (
        <li key={title}>
          <b>{title}</b>
          <p>
            {help}
            {hasAbandoned && (
              <>
                {" "}
                <Link to="/executions" search={{ status: "abandoned" }}>
                  View abandoned executions
                </Link>
              </>
            )}
          </p>
        </li>
      ))}
    </ul>
  );
}

function WorkCounts({ work }: { work: Work }): ReactNode {
  const found = STATUSES.filter(status => (work.counts[status] ?? 0) > 0);
  return (
    <section aria-label="Workload">
      <h2>Workload</h2>
      {found.length === 0 && <p className="quiet-text">No executions are running or waiting.</p>}
      <ul className="counts">
        {found.map(status => (
          <li key={status}>
            <Link to="/executions" search={{ status, tasks: "yes" }}>
              <StatusText status={status} /> {work.counts[status]?.toLocaleString("en")}
            </Link>
          </li>
        ))}
      </ul>
      {work.oldest && (
        <p>
          Waiting longest:{" "}
          <Link to="/executions/$id" params={{ id: work.oldest.id }}>
            {work.oldest.action}
          </Link>
          , <Lasting since={Date.parse(work.oldest.start_timestamp)} />
        </p>
      )}
    </section>
  );
}

/** What each duty is, by its name in the API. */
const DUTIES: Record<string, string> = {
  timers: "Timers",
  "garbage-collector": "Garbage collection",
  "backup-scheduler": "Recovery of lost work",
  chatops: "ChatOps connection",
};

function Duties({ status }: { status: ClusterStatus }): ReactNode {
  return (
    <section aria-label="Duties">
      <h2>Cluster-wide duties</h2>
      <table className="rows">
        <thead>
          <tr>
            <th>Duty</th>
            <th>Node</th>
          </tr>
        </thead>
        <tbody>
          {status.duties.map(({ duty, holder, handing_to }) => (
            <tr key={duty}>
              <td>{DUTIES[duty] ?? duty}</td>
              <td data-label="Node">
                {holder ?? "Unassigned"}
                {handing_to && `, handing over to ${handing_to}`}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
