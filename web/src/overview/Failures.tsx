import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { every } from "../api/every.ts";
import { listExecutions, type Page } from "../api/executions.ts";
import { wordFor } from "../api/status.ts";
import { statusText, toFilter } from "../executions/search.ts";
import { Time } from "../time/Time.tsx";
import { ShortList } from "../ui/ShortList.tsx";
import { groupByCause } from "./causes.ts";
import { LoadState } from "./Panel.tsx";

export const RECENT_FAILURES = { since: "1d", status: statusText(["failed"]) };

const MAX_PAGES = 5;
const REFRESH_INTERVAL = 30_000;

async function readFailures(signal: AbortSignal): Promise<Page> {
  const filter = toFilter(RECENT_FAILURES, Date.now());
  const all = await listExecutions(filter, { signal });
  for (let pages = 1; all.next && pages < MAX_PAGES; pages++) {
    const page = await listExecutions(filter, { after: all.next, signal });
    all.rows.push(...page.rows);
    all.next = page.next;
  }
  return all;
}

/** The failures of the last 24 hours. Each cause links to its latest execution. */
export function Failures(): ReactNode {
  const failures = useQuery({
    queryKey: ["recent failures"],
    queryFn: ({ signal }) => readFailures(signal),
    refetchInterval: every(REFRESH_INTERVAL),
    staleTime: 0,
  });
  const { rows, next } = failures.data ?? {};
  return (
    <>
      <LoadState of={[failures]} />
      {rows?.length === 0 && <p className="quiet-text">No failed executions in the last 24 hours.</p>}
      <ShortList>
        {groupByCause(rows ?? []).map(({ key, latest, count }) => (
          <li key={key}>
            <Link to="/executions/$id" params={{ id: latest.id }}>
              {latest.error ?? wordFor(latest.status)}
            </Link>
            <span className="state" data-group="failed">
              {count === 1 ? "1 failure" : `${count} failures`}
            </span>
            <p>
              <Link to="/executions" search={{ ...RECENT_FAILURES, action: latest.action }}>
                {latest.action}
              </Link>{" "}
              · Last seen <Time at={latest.started} />
            </p>
          </li>
        ))}
      </ShortList>
      {next && <p className="callout">Only the latest {rows?.length} failures are grouped.</p>}
    </>
  );
}
