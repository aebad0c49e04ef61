import { useMutation } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { createPortal } from "react-dom";
import { type Rerun, rerunExecution } from "../api/executions.ts";
import { randomName } from "../platform.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { RerunWarning } from "./RerunWarning.tsx";

interface Props {
  /** ID of the execution. */
  id: string;
  rerun: Rerun;
  title: string;
  warning?: string;
  /** What will run. */
  children: ReactNode;
  onClose: () => void;
}

/** Asks for confirmation, re-runs an execution and opens the new one. */
export function RerunDialog({ id, rerun, title, warning, children, onClose }: Props): ReactNode {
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
      isPending={running.isPending}
      error={running.error}
      onConfirm={running.mutate}
      onClose={onClose}
    >
      <p>{children}</p>
      <RerunWarning text={warning} />
    </Confirm>,
    document.body,
  );
}
