import type { UseQueryResult } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { ApiError } from "../api/request.ts";
import type { Rule, Trial, Trials } from "../api/rules.ts";
import { Time } from "../time/Time.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { TrialLine } from "./TrialLine.tsx";
import { summaryOf } from "./trials.ts";

interface Props {
  rule: Rule;
  trials: UseQueryResult<Trials>;
  /** The trials are those of what was in the editor before. */
  isBehind: boolean;
  /** The form shows the error of the trials at its field. */
  isErrorShown: boolean;
  limit: number;
  onLimit: (limit: number) => void;
}

const LIMITS = [50, 200, 1000];
/** Events that are shown at first. */
const PAGE = 50;

/** What the rule, as it is in the editor, would do with the latest events. */
export function DryRun({ rule, trials, isBehind, isErrorShown, limit, onLimit }: Props): ReactNode {
  const found = trials.data?.trials ?? [];
  return (
    <section className="dry-run" aria-label="Recent events" aria-busy={isBehind}>
      <header>
        <h2>Recent events</h2>
        <label>
          Test against the last{" "}
          <select className="input" value={limit} onChange={event => onLimit(Number(event.target.value))}>
            {LIMITS.map(limit => (
              <option key={limit}>{limit}</option>
            ))}
          </select>
        </label>
      </header>
      {rule.trigger.type === "" && <p>Select a trigger to test the rule against recent events.</p>}
      {trials.isLoading && <Skeleton />}
      {isErrorShown && <p>Fix the error above to test the rule against recent events.</p>}
      {trials.error && !isErrorShown && <Fault error={trials.error} retry={trials.refetch} />}
      {!trials.error && trials.data && found.length === 0 && (
        <p>
          No events for this trigger yet.{" "}
          <Link to="/triggers/$ref" params={{ ref: rule.trigger.type }}>
            Send a test event
          </Link>
        </p>
      )}
      {!trials.error && found.length > 0 && (
        <>
          <p role="status">
            {!rule.enabled && <b>This rule is disabled. </b>}
            <Outlook trials={found} />
          </p>
          <TrialList trials={found} />
        </>
      )}
    </section>
  );
}

/** How often the rule would have fired, and since when. */
export function Outlook({ trials }: { trials: Trial[] }): ReactNode {
  const first = trials.at(-1);
  return (
    first && (
      <>
        {summaryOf(trials)} Oldest event: <Time at={Date.parse(first.occurrence_time)} />.
      </>
    )
  );
}

function Fault({ error, retry }: { error: Error; retry: () => void }): ReactNode {
  const missing = /^'(\w+)' is a required property/.exec(error.message)?.[1];
  if (missing)
    return (
      <p>
        Fill in <code>{missing}</code> to test the rule against recent events.
      </p>
    );
  // What is wrong with the rule is for its author to read, not to try again.
  if (error instanceof ApiError && error.status === 400) return <p role="alert">{error.message}</p>;
  return <Failure error={error} retry={retry} />;
}

function TrialList({ trials }: { trials: Trial[] }): ReactNode {
  const [shown, setShown] = useState(PAGE);
  return (
    <ol className="trials">
      {trials.slice(0, shown).map(trial => (
        <TrialLine
          key={trial.trigger_instance}
          trial={trial}
          name={<Time at={Date.parse(trial.occurrence_time)} />}
          link={
            <Link to="/events/$id" params={{ id: trial.trigger_instance }}>
              View event
            </Link>
          }
        />
      ))}
      {trials.length > shown && (
        <li>
          <button type="button" className="button quiet" onClick={() => setShown(shown + 4 * PAGE)}>
            {trials.length - shown} more
          </button>
        </li>
      )}
    </ol>
  );
}
