import type { ReactNode } from "react";

/** Confirms a run to a user who may start an action, but not view its executions. */
export function Started({ onBack }: { onBack: () => void }): ReactNode {
  return (
    <section role="status">
      <h2>Started</h2>
      <p>To see the results of this action, ask an administrator for access.</p>
      <button type="button" className="button" onClick={onBack}>
        Back to the form
      </button>
    </section>
  );
}
