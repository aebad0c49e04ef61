import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listExecutions } from "../api/executions.ts";
import { isCompleted, STATUSES } from "../api/status.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { REFRESH_INTERVAL } from "./queries.ts";

const MAX_ROWS = 10;

/** The latest executions on a host: the completed ones, or those that run or wait. */
export function HostRuns({ host, completed }: { host: string; completed: boolean }): ReactNode {
  const status = STATUSES.filter(status => isCompleted(status) === completed);
  const { data, error, isPending, refetch } = useQuery({
    queryKey: ["host's runs", host, completed],
    queryFn: ({ signal }) => listExecutions({ host, status }, { limit: MAX_ROWS, signal }),
    staleTime: 0,
    refetchInterval: REFRESH_INTERVAL,
  });
  const title = completed ? "History" : "Running and waiting";
  return (
    <section aria-label={title}>
      <h2>{title}</h2>
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} />}
      {data?.rows.length === 0 && <p className="quiet-text">No executions.</p>}
      {data && data.rows.length > 0 && (
        <table className="rows">
          <thead>
            <tr>
              <th>Status</th>
              <th>Action</th>
              <th>User</th>
              <th>Requested</th>
            </tr>
          </thead>
          <tbody>
            {data.rows.map(row => (
              <tr key={row.id}>
                <td data-label="Status">
                  <StatusText status={row.status} />
                </td>
                <td data-label="Action">
                  <Link to="/executions/$id" params={{ id: row.id }}>
                    {row.action}
                  </Link>
                  {row.rootAction && !row.action.startsWith(row.rootAction) && ` in ${row.rootAction}`}
                </td>
                <td data-label="User">
                  {row.user}
                  {row.approvedBy && `, approved by ${row.approvedBy.join(", ")}`}
                </td>
                <td data-label="Requested">
                  <Time at={row.started} />
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {data?.next && (
        <Link to="/executions" search={{ host }}>
          View all
        </Link>
      )}
    </section>
  );
}
