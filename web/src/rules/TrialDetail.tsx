import type { ReactNode } from "react";
import { toJson } from "../api/json.ts";
import type { Trial } from "../api/rules.ts";
import { Time } from "../time/Time.tsx";
import { Icon } from "../ui/Icon.tsx";
import { JsonTree } from "../ui/JsonTree.tsx";
import { fieldOf } from "./criteria/criteria.ts";
import { VERDICTS } from "./trials.ts";

const MAX_DECISIONS = 100;

/** What each criterion decided about an event, and what the action would get. */
export function TrialDetail({ trial }: { trial: Trial }): ReactNode {
  const { criteria, parameters, reason, result, decisions = [] } = trial;
  return (
    <div className="trial">
      {reason && decisions.length === 0 && (result === "fails" ? <pre>{reason}</pre> : <p>{reason}</p>)}
      {criteria === null && <p>Test against fewer events to see the details.</p>}
      {criteria?.length === 0 && <p>The rule has no conditions, so every event matches.</p>}
      <ul>
        {criteria?.map(({ field, matched, value, error }) => (
          <li key={field} data-matched={matched}>
            <Icon name={matched ? "done" : "close"} />
            <span className="offscreen">{matched ? "Matches:" : "Doesn't match:"}</span>
            <code>{fieldOf(field)}</code>
            <span>was</span>
            <code>{toJson(value).slice(0, 300)}</code>
            {error && <span>{error}</span>}
          </li>
        ))}
      </ul>
      {decisions.length > 0 && <Decisions decisions={decisions} />}
      {parameters && decisions.length === 0 && (
        <>
          <h3>Action parameters</h3>
          <JsonTree value={parameters} path="parameters" />
        </>
      )}
    </div>
  );
}

/** The decisions of flow control about an event, or about each of its items. */
function Decisions({ decisions }: { decisions: NonNullable<Trial["decisions"]> }): ReactNode {
  return (
    <ol aria-label="Decisions">
      {decisions.slice(0, MAX_DECISIONS).map(({ result, at, item, key, reason, parameters }) => (
        <li key={`${item} ${result} ${reason}`}>
          <b data-result={result}>{VERDICTS[result]}</b> {key && <code>{key}</code>}{" "}
          <Time at={Date.parse(at)} /> {reason}
          {parameters && <JsonTree value={parameters} path="parameters" />}
        </li>
      ))}
      {decisions.length > MAX_DECISIONS && <li>{decisions.length - MAX_DECISIONS} more aren't shown.</li>}
    </ol>
  );
}
