import type { Rerun, Row } from "../api/executions.ts";
import type { RawExecution } from "../api/raw.ts";
import { isFailed } from "../api/status.ts";

/** The selected step of a workflow. */
export interface Selection {
  /** The executions from the workflow's first step down to the selected one. */
  path: Row[];
  /** A user has selected it. Otherwise it is the step that failed, which stands for all its items. */
  isChosen: boolean;
}

/** The re-runs that are possible besides that of everything. */
export interface RerunChoices {
  failures?: Rerun;
  step?: {
    /** As `tasks` spells it. */
    task: string;
    execution: Row;
    rerun: Rerun;
    /** The same, without the hosts on which the step has succeeded. */
    ofFailedHosts?: Rerun;
  };
  preferred: "failures" | "everything";
}

/** Returns the re-runs of a completed execution. Only users who may steer a workflow can continue it. */
export function rerunChoices(raw: RawExecution, selection: Selection, canSteer: boolean): RerunChoices {
  const runner = raw.action?.runner_type;
  const failedOnly = raw.status === "succeeded" ? undefined : { failedOnly: true };
  if (!raw.liveaction.action_is_workflow) {
    return { failures: raw.hosts?.length ? failedOnly : undefined, preferred: "everything" };
  }
  if (runner === "action-chain" || !canSteer) return { preferred: "everything" };
  const isOrquesta = runner === "orquesta";
  const step = stepChoice(selection, isOrquesta);
  // Mistral repeats only the failures that are named.
  const named = step && isFailed(step.execution.status) ? step.rerun : undefined;
  const failures = isOrquesta ? failedOnly : failedOnly && named;
  return { failures, step, preferred: failures && isFailed(raw.status) ? "failures" : "everything" };
}

function stepChoice({ path, isChosen }: Selection, isOrquesta: boolean): RerunChoices["step"] {
  const execution = path.at(-1);
  const namesItems = isOrquesta && isChosen;
  const task = path
    .flatMap(row => row.task ?? [])
    .map(({ name, item }) => (namesItems && item !== null ? `${name}[${item}]` : name))
    .join(".");
  if (!execution || task === "") return undefined;
  const hasParts = execution.isWorkflow || (execution.hosts?.length ?? 0) > 1;
  const canNarrow = isOrquesta && hasParts && execution.status !== "succeeded";
  return {
    task,
    execution,
    rerun: { tasks: [task], onlyFailedItems: execution.task?.item != null && !namesItems },
    ofFailedHosts: canNarrow ? { tasks: [task], failedOnly: true } : undefined,
  };
}

/** Returns a task as people read it: `patch › check` for `patch[2].check`. */
export function taskTitle(task: string): string {
  return task.replaceAll(/\[\d+\]/g, "").replaceAll(".", " › ");
}
