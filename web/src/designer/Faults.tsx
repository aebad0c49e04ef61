import type { ReactNode } from "react";
import { StatusIcon } from "../status/StatusIcon.tsx";
import type { Fault } from "./analysis/analyze.ts";

interface Props {
  /** `null` while they aren't known. */
  faults: Fault[] | null;
  /** Why the last change of the graph wasn't possible. */
  refusal: string | null;
  onGoTo: (at: number) => void;
}

/** What is wrong with the text. Each fault leads to its place. */
export function Faults({ faults, refusal, onGoTo }: Props): ReactNode {
  return (
    <section className="designer-faults" aria-label="Problems">
      {refusal && <p role="alert">{refusal}</p>}
      {faults?.length === 0 && (
        <p>
          <StatusIcon status="succeeded" /> No problems
        </p>
      )}
      <ul>
        {faults?.map(fault => (
          <li key={`${fault.from} ${fault.message}`}>
            <button type="button" onClick={() => onGoTo(fault.from)}>
              <StatusIcon status="failed" />
              {fault.message}
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
