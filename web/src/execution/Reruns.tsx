import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Table } from "../api/table.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";

const MAX_LINKS = 5;

/** Links to the latest re-runs of an execution, whose page doesn't show their work. */
export function Reruns({ reruns }: { reruns: Table["reruns"] }): ReactNode {
  if (reruns.length === 0) return null;
  return (
    <section className="reruns" aria-label="Re-runs">
      <h2>{reruns.length === 1 ? "Later re-run" : `${reruns.length} later re-runs`}:</h2>
      {reruns.slice(-MAX_LINKS).map(({ id, status, start_timestamp }) => (
        <Link key={id} to="/executions/$id" params={{ id }}>
          <StatusText status={status} /> <Time at={Date.parse(start_timestamp)} />
        </Link>
      ))}
    </section>
  );
}
