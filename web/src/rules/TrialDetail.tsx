import type { ReactNode } from "react";
import type { Trial } from "../api/rules.ts";
import { Icon } from "../ui/Icon.tsx";
import { JsonTree } from "../ui/JsonTree.tsx";
import { fieldOf } from "./criteria/criteria.ts";

/** What each criterion decided about an event, and what the action would get. */
export function TrialDetail({ trial }: { trial: Trial }): ReactNode {
  const { criteria, parameters, reason } = trial;
  return (
    <div className="trial">
      {reason && <pre>{reason}</pre>}
      {criteria === null && <p>Test against fewer events to see the details.</p>}
      {criteria?.length === 0 && <p>The rule has no conditions, so every event matches.</p>}
      <ul>
        {criteria?.map(({ field, matched, value, error }) => (
          <li key={field} data-matched={matched}>
            <Icon name={matched ? "done" : "close"} />
            <span className="offscreen">{matched ? "Matches:" : "Doesn't match:"}</span>
            <code>{fieldOf(field)}</code>
            <span>was</span>
            <code>{JSON.stringify(value)?.slice(0, 300)}</code>
            {error && <span>{error}</span>}
          </li>
        ))}
      </ul>
      {parameters && (
        <>
          <h3>Action parameters</h3>
          <JsonTree value={parameters} path="parameters" />
        </>
      )}
    </div>
  );
}
