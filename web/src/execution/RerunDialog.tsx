import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { createPortal } from "react-dom";
import { type Rerun, rerunExecution } from "../api/executions.ts";
import { randomName } from "../platform.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { RerunPreview, useRerunPreview } from "./RerunPreview.tsx";
import { RerunWarning } from "./RerunWarning.tsx";
import { keepingSuccesses, RollbackChoice, useRollback } from "./RollbackChoice.tsx";

interface Props {
  /** ID of the execution. */
  id: string;
  rerun: Rerun;
  /** The re-run of only what has failed, if that is possible. */
  ofFailures?: Rerun;
  prefersFailures?: boolean;
  title: string;
  warning?: string;
  /** What will run. */
  children: ReactNode;
  onClose: () => void;
}

/** Asks for confirmation, re-runs an execution and opens the new one. */
export function RerunDialog(props: Props): ReactNode {
  const { id, ofFailures, prefersFailures = false, title, warning, children, onClose } = props;
  const [isFailedOnly, setFailedOnly] = useState(prefersFailures);
  const wanted = isFailedOnly && ofFailures ? ofFailures : props.rerun;
  const rollback = useRollback(id, wanted);
  const rerun = { ...wanted, afterRollback: rollback.choice };
  const previewed = rollback.choice ? rerun : keepingSuccesses(wanted);
  const isRestart = rollback.choice === "restart";
  // A node without previews would ignore the choice, and run everything.
  const isUnconfirmed = !useRerunPreview(id, previewed).isSuccess && (wanted === ofFailures || isRestart);
  const navigate = useNavigate();
  // A double click runs it once.
  const [key, setKey] = useState(randomName);
  const running = useMutation({
    mutationFn: () => rerunExecution(id, rerun, key),
    onSuccess: again => navigate({ to: "/executions/$id", params: { id: again.id } }),
    onError: () => setKey(randomName()),
  });
  // Outside of the header or banner that opens it, whose styles would apply.
  return createPortal(
    <Confirm
      title={rollback.choice ? "Re-run after the rollback?" : title}
      action="Re-run"
      isDestructive={false}
      isPending={running.isPending || rollback.isLoading || isUnconfirmed}
      error={running.error}
      onConfirm={running.mutate}
      onClose={onClose}
    >
      <RollbackChoice {...rollback} />
      {!isRestart && (
        <p>{isFailedOnly && ofFailures ? "Each host and item continues from its own failure." : children}</p>
      )}
      {ofFailures && !isRestart && (
        <label>
          <input
            type="checkbox"
            checked={isFailedOnly}
            onChange={event => setFailedOnly(event.target.checked)}
          />{" "}
          Failed hosts only
        </label>
      )}
      <RerunPreview id={id} rerun={previewed} />
      {!rollback.choice && <RerunWarning text={warning} />}
    </Confirm>,
    document.body,
  );
}
