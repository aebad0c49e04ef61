import type { ReactNode } from "react";
import { StatusIcon } from "../status/StatusIcon.tsx";
import type { Problem } from "./analysis/analyze.ts";
import type { Inspection } from "./analysis/useInspection.ts";
import { DesignerIcon } from "./icons.tsx";

export function SeverityIcon({ problem }: { problem: Problem }): ReactNode {
  return (
    <>
      <DesignerIcon name={problem.isWarning ? "warning" : "error"} />
      <span className="offscreen">{problem.isWarning ? "Warning:" : "Error:"}</span>
    </>
  );
}

interface Props extends Inspection {
  onOpen: (problem: Problem) => void;
}

/** What is wrong with the workflow. Each problem leads to its place. */
export function Problems({ problems, isCurrent, error, retry, onOpen }: Props): ReactNode {
  return (
    <section className="designer-problems" aria-label="Problems" aria-busy={!isCurrent}>
      {error && (
        <button type="button" onClick={retry}>
          <DesignerIcon name="warning" /> Couldn't check the workflow: {error} <b>Try again</b>
        </button>
      )}
      {!error && problems.length === 0 && (
        <p>
          {isCurrent && <StatusIcon status="succeeded" />} {isCurrent ? "No problems" : "Checking…"}
        </p>
      )}
      <ul>
        {problems.map(problem => (
          <li key={`${problem.from} ${problem.message}`}>
            <button type="button" onClick={() => onOpen(problem)}>
              <SeverityIcon problem={problem} />
              <span>
                {problem.task && <b>{problem.task}: </b>}
                {problem.message}
              </span>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}
