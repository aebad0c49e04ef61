import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { every } from "../api/every.ts";
import type { Row } from "../api/executions.ts";
import { MAX_OWN_INQUIRIES } from "../api/overview.ts";
import { InquiryLinks } from "../inquiries/InquiryLinks.tsx";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";
import { Notice } from "../ui/Notice.tsx";
import { ShortList } from "../ui/ShortList.tsx";
import { overviewQuery } from "./overviewQuery.ts";
import { LoadState, Panel } from "./Panel.tsx";
import { Runbooks } from "./Runbooks.tsx";

const REFRESH_INTERVAL = 10_000;

/** What the user may decide, may run and has run. `isAlone` says that the page has no other panels. */
export function Personal({ isAlone }: { isAlone: boolean }): ReactNode {
  const { user } = useSession();
  const canListActions = useCan("action_list");
  const canListExecutions = useCan("execution_list");
  const canListInquiries = useCan("inquiry_list");
  const overview = useQuery({ ...overviewQuery, refetchInterval: every(REFRESH_INTERVAL) });
  const { data } = overview;
  if (!data) return <LoadState of={[overview]} />;
  const { actions, executions } = data;
  // Otherwise, "Needs approval" lists them.
  const inquiries = isAlone || !canListInquiries ? data.inquiries : [];
  if (isAlone && actions.length + executions.length + inquiries.length === 0) {
    return (
      <Notice title="Nothing to run or approve">
        <p>If you expected something here, ask an administrator to share an action with you.</p>
      </Notice>
    );
  }
  return (
    <>
      <LoadState of={[overview]} />
      {inquiries.length > 0 && (
        <Panel
          title="Waiting for your decision"
          link={canListInquiries && <Link to="/inquiries">View all</Link>}
        >
          <InquiryLinks inquiries={inquiries} />
          {inquiries.length >= MAX_OWN_INQUIRIES && (
            <p className="callout">Only the oldest {inquiries.length} are listed.</p>
          )}
        </Panel>
      )}
      {actions.length > 0 && (
        <Panel title="Run an action" link={canListActions && <Link to="/actions">View all</Link>}>
          <Runbooks actions={actions} />
          {data.has_more_actions && (
            <p className="quiet-text">Only the first {actions.length} actions are listed here.</p>
          )}
        </Panel>
      )}
      {executions.length > 0 && (
        <Panel
          title="Your latest runs"
          link={
            canListExecutions && (
              <Link to="/executions" search={{ user: user.name }}>
                View all
              </Link>
            )
          }
        >
          <ShortList>
            {executions.map(row => (
              <Run
                key={row.id}
                row={row}
                title={actions.find(({ ref }) => ref === row.action)?.title || row.action}
              />
            ))}
          </ShortList>
        </Panel>
      )}
    </>
  );
}

/** Writes `["a","b"]` in a summary of parameters as `a, b`. The summary may cut a list short. */
const withPlainLists = (about: string): string =>
  about.replace(/\["(.*?)(?:"\]|(?=…))/g, (_, items: string) => items.replaceAll('","', ", "));

function Run({ row, title }: { row: Row; title: string }): ReactNode {
  const detail = row.error ?? withPlainLists(row.about);
  return (
    <li>
      <Link to="/executions/$id" params={{ id: row.id }}>
        {title}
      </Link>
      <StatusText status={row.status} />
      <p>
        <Time at={row.started} />
        {detail && ` · ${detail}`}
      </p>
    </li>
  );
}
