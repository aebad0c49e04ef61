import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useNow } from "../time/clock.ts";
import { diagnose } from "./diagnose.ts";
import { groupQuery, ownHealthQuery, redundancyQuery, useLivePools, useWork } from "./queries.ts";

/** Says that the cluster is healthy, or lists its problems with what helps. */
export function HealthSummary(): ReactNode {
  const group = useQuery(groupQuery);
  const work = useWork();
  const pools = useLivePools();
  const health = useQuery(ownHealthQuery);
  const redundancy = useQuery(redundancyQuery);
  const now = useNow(true);
  const { status, nodes } = group.data ?? {};
  const problems = diagnose(
    {
      health: health.data,
      isUnreachable: health.isError,
      status,
      nodes,
      work: work.data,
      pools: pools.data,
      redundancy: redundancy.data,
    },
    now,
  );
  const isKnown =
    group.isSuccess && health.isSuccess && !work.isLoading && !pools.isLoading && !redundancy.isLoading;
  if (problems.length === 0) return isKnown && <p className="all-well">The cluster is healthy.</p>;
  return (
    <ul className="problems" aria-label="Problems">
      {problems.map(({ title, help, hasAbandoned, executions, isWarning }) => (
        <li key={title} data-warning={isWarning}>
          <b>{title}</b>
          <p>
            {help}
            {executions?.map(id => (
              <span key={id}>
                {" "}
                <Link to="/executions/$id" params={{ id }}>
                  {id}
                </Link>
              </span>
            ))}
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
