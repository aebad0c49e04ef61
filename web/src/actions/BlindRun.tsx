import type { ReactNode } from "react";
import type { Field } from "../form/fields.ts";
import { ParameterForm } from "../form/ParameterForm.tsx";
import { Started } from "./Started.tsx";
import { useRun } from "./useRun.ts";

const FIELDS: Field[] = [
  {
    name: "parameters",
    schema: {
      type: "object",
      description: "You can run this action, but you don't have permission to view its parameters.",
    },
    kind: "object",
    isMain: true,
  },
];

/** Runs an action that the user may run, but not see. */
export function BlindRun({ action }: { action: string }): ReactNode {
  const running = useRun(action);
  if (running.data?.canView === false) return <Started onBack={running.reset} />;
  return (
    <ParameterForm
      fields={FIELDS}
      initial={{}}
      submit="Run"
      isPending={running.isPending}
      error={running.error}
      onSubmit={({ parameters }) =>
        running.mutate({ parameters: (parameters ?? {}) as Record<string, unknown> })
      }
    />
  );
}
