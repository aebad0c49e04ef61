import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Work } from "../api/cluster.ts";
import { STATUSES } from "../api/status.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Lasting } from "../time/Time.tsx";

/** The numbers of running and queued executions, and the one that has waited longest. */
export function WorkCounts({ work }: { work: Work }): ReactNode {
  const found = STATUSES.filter(status => (work.counts[status] ?? 0) > 0);
  return (
    <>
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
      {found.includes("pending") && found.includes("paused") && (
        <p className="quiet-text">A workflow counts as paused while it waits for approval.</p>
      )}
      {work.oldest && (
        <p>
          Waiting longest:{" "}
          <Link to="/executions/$id" params={{ id: work.oldest.id }}>
            {work.oldest.action}
          </Link>
          , <Lasting since={Date.parse(work.oldest.start_timestamp)} />
        </p>
      )}
    </>
  );
}
