import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { getDefinition } from "../api/definition.ts";
import { entryPointQuery } from "../catalog/actions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { DiffView } from "../ui/DiffView.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";

const definitionQuery = (id: string) => ({
  queryKey: ["definition", id],
  queryFn: ({ signal }: { signal: AbortSignal }) => getDefinition(id, signal),
  staleTime: 60_000,
});

/** The script or workflow that an execution ran, and how it has changed since. */
export function DefinitionView({ id, action }: { id: string; action: string }): ReactNode {
  const definition = useQuery(definitionQuery(id));
  const [isComparing, setComparing] = useState(false);
  const current = useQuery({ ...entryPointQuery(action), enabled: isComparing });
  const fault = blockingError(definition);
  if (fault) return <Failure error={fault} retry={definition.refetch} />;
  if (definition.isPending) return <Skeleton />;
  if (!definition.data) {
    return (
      <Notice title="No definition available">
        <p>The action has no source file, or the version that ran is no longer stored.</p>
      </Notice>
    );
  }
  const { path, text, is_current } = definition.data;
  if (text === null) return <Notice title={`${path} is binary or too large to display`} />;
  return (
    <div className="scrolls">
      <h3>{path}</h3>
      {!is_current && (
        <button
          type="button"
          className="button"
          aria-pressed={isComparing}
          onClick={() => setComparing(!isComparing)}
        >
          Compare with current version
        </button>
      )}
      {current.error && <Failure error={current.error} retry={current.refetch} />}
      {isComparing && current.data != null ? (
        <DiffView before={text} after={current.data} />
      ) : (
        <pre className="definition">{text}</pre>
      )}
    </div>
  );
}

/** Shows how the file of an action has changed between two of its executions. */
export function DefinitionChange({ before, after }: { before: string; after: string }): ReactNode {
  const [old, now] = [useQuery(definitionQuery(before)).data, useQuery(definitionQuery(after)).data];
  if (old?.text == null || now?.text == null || old.text === now.text) return null;
  return (
    <details>
      <summary>{now.path} has changed since then</summary>
      <DiffView before={old.text} after={now.text} />
    </details>
  );
}
