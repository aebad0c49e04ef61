import { useMutation, useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { type Enforcement, type EventStatus, enforcementsOf, getEvent, sendAgain } from "../api/events.ts";
import { tryEvent } from "../api/rules.ts";
import { isStatus } from "../api/status.ts";
import { usePermissions } from "../permissions.ts";
import { randomName } from "../platform.ts";
import { decisionOf } from "../rules/decisions.ts";
import { TrialLine } from "../rules/TrialLine.tsx";
import { StatusText } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { JsonTree } from "../ui/JsonTree.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { NewRuleLink } from "./NewRuleLink.tsx";
import { useTriggerNames } from "./triggerNames.ts";
import "./events.css";

const route = getRouteApi("/events/$id");

/** One event: what it says, what came of it, and what each rule makes of it. */
export function EventPage(): ReactNode {
  useBackKey("/events");
  const { id } = route.useParams();
  const event = useQuery({
    queryKey: ["event", id],
    queryFn: ({ signal }) => getEvent(id, signal),
    // The rules engine is done within a moment.
    refetchInterval: ({ state }) => (/^(pending|processing)$/.test(state.data?.status ?? "") ? 1000 : false),
  });
  const nameOf = useTriggerNames();
  const fault = blockingError(event);
  if (fault) return <Failure error={fault} retry={event.refetch} />;
  if (!event.data) return <Skeleton />;
  const { trigger, occurrence_time, payload, status } = event.data;
  return (
    <div className="page event">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/events">Events</Link>
        </nav>
        <h1 title={trigger}>{nameOf(trigger)}</h1>
        <p>
          Received <Time at={Date.parse(occurrence_time)} />
        </p>
        <div className="buttons">
          <NewRuleLink trigger={trigger}>New rule from this event</NewRuleLink>
          <SendAgain id={id} />
        </div>
      </header>
      <section aria-label="Payload">
        <h2>Payload</h2>
        <JsonTree value={payload} path="trigger" />
      </section>
      <div>
        <Outcome id={id} status={status} />
        <Rules id={id} />
      </div>
    </div>
  );
}

/** Sends the event once more, as a new one. */
function SendAgain({ id }: { id: string }): ReactNode {
  const allowed = usePermissions([{ permission: "trigger_all", uid: `trigger_instance:${id}` }]);
  const [key, setKey] = useState(randomName);
  const sending = useMutation({
    mutationFn: () => sendAgain(id, key),
    onSettled: () => setKey(randomName()),
  });
  if (!allowed?.[0]) return null;
  return (
    <>
      <button
        type="button"
        className="button"
        disabled={sending.isPending}
        title="Matching rules run their actions again"
        onClick={() => sending.mutate()}
      >
        Replay event
      </button>
      {sending.error && <p role="alert">{sending.error.message}</p>}
      {sending.isSuccess && (
        <p role="status">
          Replayed as a new event. <Link to="/events">View events</Link>
        </p>
      )}
    </>
  );
}

/** What rules did with the event when it came. */
function Outcome({ id, status }: { id: string; status: EventStatus }): ReactNode {
  const found = useQuery({
    queryKey: ["enforcements", id, status],
    queryFn: ({ signal }) => enforcementsOf(id, signal),
  });
  const isDone = status === "processed" || status === "processing_failed";
  return (
    <section aria-label="Outcome">
      <h2>Outcome</h2>
      {found.error && <Failure error={found.error} retry={found.refetch} />}
      {found.data?.length === 0 && <p>{isDone ? "No rules fired." : "Evaluating rules…"}</p>}
      <ul>
        {found.data?.map(enforcement => (
          <Enforced key={enforcement.id} enforcement={enforcement} />
        ))}
      </ul>
    </section>
  );
}

function Enforced({ enforcement }: { enforcement: Enforcement }): ReactNode {
  const { rule, execution, execution_id, failure_reason, key, reason } = enforcement;
  return (
    <li>
      <Link to="/rules/$ref" params={{ ref: rule.ref }}>
        {rule.ref}
      </Link>{" "}
      {execution_id ? (
        <>
          ran{" "}
          <Link to="/executions/$id" params={{ id: execution_id }}>
            {execution.action?.ref ?? "an execution"}
          </Link>{" "}
          {key && `for ${key} `}
          {execution.status && isStatus(execution.status) && <StatusText status={execution.status} />}
        </>
      ) : (
        decisionOf(enforcement).toLowerCase()
      )}
      {failure_reason && <pre>{failure_reason}</pre>}
      {reason && <p className="reason">{reason}</p>}
    </li>
  );
}

/** What each rule that is on would do with the event now. */
function Rules({ id }: { id: string }): ReactNode {
  const tried = useQuery({ queryKey: ["tried event", id], queryFn: ({ signal }) => tryEvent(id, signal) });
  const trials = tried.data?.trials ?? [];
  const hidden = tried.data?.hidden ?? 0;
  return (
    <section aria-label="Dry run with current rules">
      <h2>Dry run with current rules</h2>
      {tried.error && <Failure error={tried.error} retry={tried.refetch} />}
      {tried.data && trials.length + hidden === 0 && <p>No rules use this trigger.</p>}
      <ol className="trials">
        {trials.map(trial => (
          <TrialLine
            key={trial.rule}
            trial={trial}
            name={<span>{trial.rule}</span>}
            link={
              <Link to="/rules/$ref" params={{ ref: trial.rule }}>
                View rule
              </Link>
            }
          />
        ))}
      </ol>
      {hidden > 0 && <p>{hidden} more that you don't have permission to view.</p>}
    </section>
  );
}
