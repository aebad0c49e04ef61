import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Permitted } from "../api/policies.ts";
import { permitsQuery } from "../catalog/policies.ts";
import { Lasting } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";

/** Which executions run under a concurrency policy, and which wait for their turn. */
export function PermitList({ policy }: { policy: string }): ReactNode {
  const permits = useQuery(permitsQuery(policy));
  const fault = blockingError(permits);
  if (fault) return <Failure error={fault} retry={permits.refetch} />;
  if (permits.data === undefined) return <Skeleton />;
  if (permits.data === null) return null;
  const { held, holders, waiting, waiters } = permits.data;
  return (
    <>
      <section aria-label="Running">
        <h2>Running: {held.toLocaleString("en")}</h2>
        <Executions all={holders} hidden={held - holders.length} />
      </section>
      <section aria-label="Waiting">
        <h2>Waiting: {waiting.toLocaleString("en")}</h2>
        <Executions all={waiters} hidden={waiting - waiters.length} />
      </section>
    </>
  );
}

function Executions({ all, hidden }: { all: Permitted[]; hidden: number }): ReactNode {
  return (
    <ul>
      {all.map(execution => (
        <li key={execution.id}>
          <Link to="/executions/$id" params={{ id: execution.id }}>
            {execution.action}
          </Link>{" "}
          {execution.user && `by ${execution.user} `}
          <Lasting since={Date.parse(execution.since)} />
        </li>
      ))}
      {hidden > 0 && <li className="quiet-text">{hidden} more not shown</li>}
    </ul>
  );
}
