import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { createPortal } from "react-dom";
import { type Rerun, rerunExecution } from "../api/executions.ts";
import { randomName } from "../platform.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { RerunPreview, useRerunPreview } from "./RerunPreview.tsx";
import { RerunWarning } from "./RerunWarning.tsx";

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
  const rerun = isFailedOnly && ofFailures ? ofFailures : props.rerun;
  // A node without previews would ignore the choice, and run everything.
  const isUnconfirmed = !useRerunPreview(id, rerun).isSuccess && rerun === ofFailures;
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
      title={title}
      action="Re-run"
      isDestructive={false}
      isPending={running.isPending || isUnconfirmed}
      error={running.error}
      onConfirm={running.mutate}
      onClose={onClose}
    >
      <p>{rerun === ofFailures ? "Each host and item continues from its own failure." : children}</p>
      {ofFailures && (
        <label>
          <input
            type="checkbox"
            checked={isFailedOnly}
            onChange={event => setFailedOnly(event.target.checked)}
          />{" "}
          Failed hosts only
        </label>
      )}
      <RerunPreview id={id} rerun={rerun} />
      <RerunWarning text={warning} />
    </Confirm>,
    document.body,
  );
}
