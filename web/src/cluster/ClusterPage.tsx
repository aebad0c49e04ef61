import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { type ClusterStatus, lacksMajority } from "../api/cluster.ts";
import { ApiError } from "../api/request.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { HealthSummary } from "./HealthSummary.tsx";
import { Nodes } from "./Nodes.tsx";
import { Pools } from "./Pools.tsx";
import { groupQuery, useWork } from "./queries.ts";
import { Redundancy } from "./Redundancy.tsx";
import { WorkCounts } from "./WorkCounts.tsx";
import "./cluster.css";

/** Whether all is well, and what helps if it isn't; then the nodes, redundancy, pools, work and duties. */
export function ClusterPage(): ReactNode {
  const group = useQuery(groupQuery);
  const work = useWork();
  if (group.error instanceof ApiError && group.error.status === 403) return <Failure error={group.error} />;
  const { status, nodes } = group.data ?? {};
  // Without a majority, nobody knows which nodes run.
  const isCurrent = status !== undefined && !lacksMajority(status);
  return (
    <div className="page cluster">
      <header>
        <h1>Cluster</h1>
      </header>
      <HealthSummary />
      {group.isPending && <Skeleton />}
      {group.error && (
        <Failure error={group.error} retry={group.refetch} asOf={group.dataUpdatedAt || undefined} />
      )}
      {nodes && isCurrent && <Nodes nodes={nodes} assignments={status} />}
      <Redundancy />
      {isCurrent && <Pools />}
      {work.data && (
        <section aria-label="Workload">
          <h2>Workload</h2>
          <WorkCounts work={work.data} />
        </section>
      )}
      {isCurrent && <Duties status={status} />}
    </div>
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
