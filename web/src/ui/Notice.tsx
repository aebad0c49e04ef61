import { Link, useLocation } from "@tanstack/react-router";
import { type ReactNode, use, useEffect, useState } from "react";
import { ApiError, OlderNodeError } from "../api/request.ts";
import { SessionContext } from "../session.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { clock } from "../time/format.ts";
import { useZone } from "../time/zone.ts";

/** A sentence in place of content, with what helps. */
export function Notice({ title, children }: { title: ReactNode; children?: ReactNode }): ReactNode {
  return (
    <section className="notice">
      <h2>{title}</h2>
      {children}
    </section>
  );
}

/** Replaces a page that the user has reached by a link, but may not see. */
function NotAllowed({ permission }: { permission: string }): ReactNode {
  const roles = use(SessionContext)?.user.roles ?? [];
  return (
    <Notice title="You don't have permission to view this">
      <p>
        Ask an administrator for access, or go to the <Link to="/">start page</Link>.
      </p>
      <details>
        <summary>Details for the administrator</summary>
        <p>
          Missing permission: <code>{permission}</code>. Roles: {roles.join(", ") || "none"}.
        </p>
      </details>
    </Notice>
  );
}

/** The one notice for everything that a node of an older release can't answer. */
export function OlderNodeNotice({ children }: { children: ReactNode }): ReactNode {
  return (
    <section className="notice older-node" role="alert">
      <h2>A node of an older release answered</h2>
      <p>Until all nodes are upgraded, parts of this page may be missing.</p>
      {children}
    </section>
  );
}

interface FailureProps {
  error: Error;
  retry?: () => void;
  /** When the data that stay on screen were read. */
  asOf?: number | undefined;
}

/** Says what failed, and tries again as soon as the server allows. */
export function Failure({ error, retry, asOf }: FailureProps): ReactNode {
  const zone = useZone();
  const api = error instanceof ApiError ? error : null;
  if (error instanceof OlderNodeError)
    return <OlderNodeNotice>{retry && <Retry seconds={null} retry={retry} />}</OlderNodeNotice>;
  if (api?.permission) return <NotAllowed permission={api.permission} />;
  if (api?.status === 404) return <Gone text={api.message} />;
  return (
    <section className="notice" role="alert">
      <h2 data-group="failed">
        <StatusIcon status="failed" />
        {error.message}
      </h2>
      {asOf !== undefined && <p>Showing data from {clock(asOf, zone)}.</p>}
      {api?.requestId && (
        <p>
          For details, search the node's log for request ID <code>{api.requestId}</code>.
        </p>
      )}
      {retry && <Retry seconds={api?.retryAfter ?? null} retry={retry} />}
    </section>
  );
}

/** In place of something that doesn't exist, or not any more. */
function Gone({ text }: { text: string }): ReactNode {
  const list = useLocation({ select: ({ pathname }) => pathname.split("/")[1] ?? "" });
  return (
    <section className="notice" role="alert">
      <h2>{text}</h2>
      <p>It may have been renamed or deleted.</p>
      {/* Each page about one thing is below the list of all. */}
      <Link to={`/${list}` as "/executions"} className="button">
        View all {list}
      </Link>
    </section>
  );
}

function Retry({ seconds, retry }: { seconds: number | null; retry: () => void }): ReactNode {
  const [left, setLeft] = useState(seconds ?? 0);
  useEffect(() => {
    if (seconds === null) return;
    const until = Date.now() + seconds * 1000;
    const timer = setInterval(() => {
      const rest = Math.ceil((until - Date.now()) / 1000);
      setLeft(Math.max(0, rest));
      if (rest > 0) return;
      clearInterval(timer);
      retry();
    }, 250);
    return () => clearInterval(timer);
  }, [seconds, retry]);
  return (
    <button type="button" className="button" onClick={retry}>
      {left > 0 ? `Try again (in ${left} s)` : "Try again"}
    </button>
  );
}

const LINES = [1, 2, 3, 4, 5, 6];

/** Grey lines where content is on its way. */
export function Skeleton(): ReactNode {
  return (
    <div className="skeleton" role="status" aria-label="Loading">
      {LINES.map(line => (
        <span key={line} />
      ))}
    </div>
  );
}
