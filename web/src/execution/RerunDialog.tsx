import { useMutation } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { type ReactNode, useId, useState } from "react";
import { createPortal } from "react-dom";
import { rerunExecution } from "../api/executions.ts";
import type { RawExecution } from "../api/raw.ts";
import { useCanEdit } from "../permissions.ts";
import { randomName } from "../platform.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { RerunOption } from "./RerunOption.tsx";
import { RerunPreview, useRerunPreview } from "./RerunPreview.tsx";
import { RerunWarning, useRerunWarning } from "./RerunWarning.tsx";
import { keepingSuccesses, RollbackChoice, useRollback } from "./RollbackChoice.tsx";
import { rerunChoices, type Selection, taskTitle } from "./rerunChoices.ts";
import { useStepWord } from "./stepWord.ts";

interface Props {
  raw: RawExecution;
  selection: Selection;
  canSteer: boolean;
  onClose: () => void;
}

type Scope = "failures" | "step" | "everything";

/** Asks what to run again, shows the node's plan for that, and opens the new execution. */
export function RerunDialog({ raw, selection, canSteer, onClose }: Props): ReactNode {
  const { id } = raw;
  const { action, action_is_workflow: isWorkflow } = raw.liveaction;
  const { failures, step, preferred } = rerunChoices(raw, selection, canSteer);
  const word = useStepWord();
  const canEdit = useCanEdit(action);
  const [chosen, choose] = useState<Scope>();
  const [isFailedOnly, setFailedOnly] = useState(true);
  const scope = chosen ?? preferred;
  const fromStep = (isFailedOnly && step?.ofFailedHosts) || step?.rerun;
  const wanted = { failures, step: fromStep, everything: {} }[scope] ?? {};

  const rollback = useRollback(id, wanted);
  const previewed = rollback.choice
    ? { ...wanted, afterRollback: rollback.choice }
    : keepingSuccesses(wanted);
  const preview = useRerunPreview(id, previewed);
  const isRestart = rollback.choice === "restart";
  // A node without previews would ignore the choice, and run everything.
  const isUnconfirmed = !preview.isSuccess && (wanted.failedOnly === true || isRestart);
  const continued = [id, ...selection.path.flatMap(row => row.parent ?? [])];
  const warning = useRerunWarning(
    isWorkflow && scope !== "everything" ? continued : [],
    wanted.tasks?.[0] ?? preview.data?.starts[0]?.task ?? "",
  );

  const navigate = useNavigate();
  // A double click runs it once.
  const [key, setKey] = useState(randomName);
  const running = useMutation({
    mutationFn: () => rerunExecution(id, { ...wanted, afterRollback: rollback.choice }, key),
    onSuccess: again => navigate({ to: "/executions/$id", params: { id: again.id } }),
    onError: () => setKey(randomName()),
  });

  const group = useId();
  const option = (value: Scope) => ({ group, isChosen: scope === value, onChoose: () => choose(value) });
  const changeParameters = (
    <Link to="/executions/$id/rerun" params={{ id }}>
      Change parameters
    </Link>
  );
  // Outside of the header that opens it, whose styles would apply.
  return createPortal(
    <Confirm
      title={`Re-run ${raw.action?.title || action}?`}
      action="Re-run"
      isDestructive={false}
      isPending={running.isPending || rollback.isLoading || isUnconfirmed}
      error={running.error}
      onConfirm={running.mutate}
      onClose={onClose}
    >
      {failures || step ? (
        <fieldset className="rerun-choice">
          <legend>Run again</legend>
          {failures && (
            <RerunOption
              {...option("failures")}
              label={isWorkflow ? "From the failures" : "Failed hosts only"}
              help={isWorkflow && !isRestart && "Each host and item continues from its own failure."}
            />
          )}
          {step && (
            <RerunOption
              {...option("step")}
              label={`From ${word.step} ${taskTitle(step.task)}`}
              help={
                !isRestart &&
                `${step.rerun.onlyFailedItems ? "Its failed items run" : "It runs"} again, and the workflow continues.`
              }
            >
              {canEdit && (
                <Link
                  to="/executions/$id/rerun"
                  params={{ id }}
                  search={{ task: step.task, from: step.execution.id }}
                >
                  Change input
                </Link>
              )}
            </RerunOption>
          )}
          {scope === "step" && step?.ofFailedHosts && !isRestart && (
            <label className="rerun-narrow">
              <input
                type="checkbox"
                checked={isFailedOnly}
                onChange={event => setFailedOnly(event.target.checked)}
              />
              Failed hosts only
            </label>
          )}
          <RerunOption {...option("everything")} label="Everything" help="With the same parameters.">
            {changeParameters}
          </RerunOption>
        </fieldset>
      ) : (
        <p>This starts a new execution with the same parameters. {changeParameters}</p>
      )}
      <RollbackChoice {...rollback} />
      <RerunPreview id={id} rerun={previewed} />
      {!rollback.choice && <RerunWarning text={warning} />}
    </Confirm>,
    document.body,
  );
}
