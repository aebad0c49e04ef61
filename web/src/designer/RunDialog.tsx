import { useMutation, useQuery } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useEffect, useMemo, useState } from "react";
import { runAction } from "../api/actions.ts";
import { tryWorkflow } from "../api/workflows.ts";
import { actionQuery } from "../catalog/actions.ts";
import { parseForm, runFields, textsOf, withoutSecrets } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { randomName } from "../platform.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { st2Command } from "../ui/commands.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";

interface Props {
  /** Ref of the workflow. */
  action: string;
  /** The text, if it isn't saved. */
  draft: string | null;
  /** Parameters of an earlier execution. */
  initial: Record<string, unknown>;
  /** Asks only for what is missing. */
  isQuick: boolean;
  onClose: () => void;
}

/** Runs the workflow as it is saved, or the text in the editor without saving it. */
export function RunDialog({ action, draft, initial, isQuick, onClose }: Props): ReactNode {
  const navigate = useNavigate();
  const known = useQuery(actionQuery(action));
  const fields = useMemo(() => (known.data ? runFields(known.data) : []), [known.data]);
  // A double click runs it once.
  const [key, setKey] = useState(randomName);
  const running = useMutation({
    mutationFn: (parameters: Record<string, unknown>) =>
      draft === null ? runAction(action, { parameters }, key) : tryWorkflow(action, draft, parameters, key),
    onSuccess: execution => navigate({ to: "/executions/$id", params: { id: execution.id }, search: {} }),
    onError: () => setKey(randomName()),
  });
  const { mutate } = running;
  const isLoaded = known.data !== undefined;
  // biome-ignore lint/correctness/useExhaustiveDependencies: later, the user sends the form.
  useEffect(() => {
    if (!isQuick || !isLoaded) return;
    const { parameters, errors } = parseForm(fields, textsOf(fields, initial), initial);
    // Secrets of an earlier execution have to be typed again.
    const lacksSecret = fields.some(field => field.kind === "secret" && field.name in initial);
    if (Object.keys(errors).length === 0 && !lacksSecret) mutate(parameters);
  }, [isLoaded]);
  return (
    <Dialog title={draft === null ? `Run ${action}` : `Run ${action} without saving`} onClose={onClose}>
      {known.error && <Failure error={known.error} retry={known.refetch} />}
      {known.isPending && <Skeleton />}
      {known.data && !fields.some(field => field.isMain) && <p>This workflow has no inputs.</p>}
      {known.data && (
        <ParameterForm
          fields={fields}
          initial={initial}
          submit="Run"
          isPending={running.isPending}
          error={running.error}
          onSubmit={running.mutate}
          more={parameters =>
            draft === null && (
              <CopyButton
                text={st2Command(action, withoutSecrets(fields, parameters))}
                name="Copy as command"
                word="Command"
              />
            )
          }
        />
      )}
    </Dialog>
  );
}
