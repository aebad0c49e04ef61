import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { isStalled, type Pool } from "../api/pools.ts";
import { statusText } from "../executions/search.ts";
import { useCan } from "../permissions.ts";
import { Lasting } from "../time/Time.tsx";
import { Failure } from "../ui/Notice.tsx";
import { useLivePools } from "./queries.ts";

const QUEUED = statusText(["waiting"]);

/** The runner pools, each with its queue and its nodes. */
export function Pools(): ReactNode {
  const pools = useLivePools();
  const canList = useCan("pool_list");
  if (!canList || pools.data?.length === 0) return null;
  return (
    <section aria-label="Pools and queues">
      <h2>Pools and queues</h2>
      {pools.error && (
        <Failure error={pools.error} retry={pools.refetch} asOf={pools.dataUpdatedAt || undefined} />
      )}
      {pools.data && (
        <table className="rows">
          <thead>
            <tr>
              <th>Pool</th>
              <th>Status</th>
              <th>Queued</th>
              <th>Running</th>
              <th>Runners</th>
              <th>Sensor nodes</th>
            </tr>
          </thead>
          <tbody>
            {pools.data.map(pool => (
              <tr key={pool.name}>
                <td>
                  <Link
                    to="/executions"
                    search={{ pool: pool.name, tasks: "yes", status: QUEUED }}
                    title="View waiting executions"
                  >
                    <b>{pool.name}</b>
                  </Link>
                </td>
                <td data-label="Status">
                  <PoolStatus pool={pool} />
                </td>
                <td data-label="Queued">{pool.waiting.toLocaleString("en")}</td>
                <td data-label="Running">{pool.running.toLocaleString("en")}</td>
                <td data-label="Runners">{pool.runners.join(", ") || "None"}</td>
                <td data-label="Sensor nodes">{pool.sensor_nodes.join(", ") || "None"}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function PoolStatus({ pool }: { pool: Pool }): ReactNode {
  const { runners, unserved_since } = pool;
  if (runners.length > 0)
    return (
      <span className="state" data-group="done">
        Ready
      </span>
    );
  return (
    <>
      <span className="state" data-group={isStalled(pool) ? "failed" : "stopped"}>
        No runners
      </span>{" "}
      {unserved_since && (
        <small className="quiet-text">
          <Lasting since={Date.parse(unserved_since)} />
        </small>
      )}
    </>
  );
}
