import { type ReactNode, useId, useState } from "react";
import type { Rerun } from "../api/executions.ts";
import { RerunOption } from "./RerunOption.tsx";
import { useRerunPreview } from "./RerunPreview.tsx";

type Choice = NonNullable<Rerun["afterRollback"]>;

export interface Rollback {
  /** The steps of `on_failure` that may have undone work on which the re-run would rely. */
  steps: string[];
  /** Absent if there is nothing to choose. */
  choice?: Choice;
  choose: (choice: Choice) => void;
  isLoading: boolean;
}

/** Returns the request whose preview names the rollbacks. No server refuses it because of one. */
export function keepingSuccesses(rerun: Rerun): Rerun {
  return rerun.tasks || rerun.failedOnly ? { ...rerun, afterRollback: "keep" } : rerun;
}

/** Finds out whether a re-run follows a rollback, and holds the user's choice. */
export function useRollback(id: string, rerun: Rerun): Rollback {
  const [chosen, choose] = useState<Choice>("restart");
  const continues = rerun.tasks !== undefined || rerun.failedOnly === true;
  const { data, isLoading } = useRerunPreview(id, keepingSuccesses(rerun), continues);
  const steps = data?.rolled_back_by ?? [];
  return { steps, choice: steps.length > 0 ? chosen : undefined, choose, isLoading: continues && isLoading };
}

const CHOICES: [Choice, string, string][] = [
  [
    "restart",
    "Start the affected items again",
    "They run from their first step, even if they had succeeded.",
  ],
  ["keep", "Keep their successes", "Choose this only if the earlier work is still in place."],
];

export function RollbackChoice({ steps, choice, choose }: Rollback): ReactNode {
  const name = useId();
  if (!choice) return null;
  return (
    <fieldset className="rerun-choice">
      <legend>The cleanup ({steps.join(", ")}) may have undone earlier work</legend>
      {CHOICES.map(([value, label, help]) => (
        <RerunOption
          key={value}
          group={name}
          label={label}
          help={help}
          isChosen={choice === value}
          onChoose={() => choose(value)}
        />
      ))}
    </fieldset>
  );
}
