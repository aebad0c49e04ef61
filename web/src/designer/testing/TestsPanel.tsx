import type { Text } from "@codemirror/state";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useState } from "react";
import type { StoredAction } from "../../api/workflows.ts";
import { runWorkflowTests } from "../../api/workflowTests.ts";
import { useCanForPack } from "../../permissions.ts";
import { Icon } from "../../ui/Icon.tsx";
import { Skeleton } from "../../ui/Notice.tsx";
import { useStable } from "../../ui/useStable.ts";
import { ExecutionSelect } from "../ExecutionSelect.tsx";
import { Panel } from "../panel/Panel.tsx";
import { Report } from "./Report.tsx";
import { SaveTestDialog } from "./SaveTestDialog.tsx";
import "./testing.css";

interface Props {
  action: StoredAction;
  text: Text | null;
  /** Returns the text if it isn't saved. */
  draft: () => string | null;
  /** The chosen execution. */
  run: string | undefined;
  isReadOnly: boolean;
  onClose: () => void;
}

/** Runs the workflow's tests against the text in the editor, and makes new ones from executions. */
export function TestsPanel({ action, text, draft, run, isReadOnly, onClose }: Props): ReactNode {
  const canWriteFiles = useCanForPack("pack_install", action.pack) === true;
  const [isSaving, setSaving] = useState(false);
  const { data, error, isPending, mutate } = useMutation({
    mutationFn: async (tested: Text | null) => ({
      tested,
      report: await runWorkflowTests(action.ref, draft()),
    }),
  });
  const runTests = useStable(() => mutate(text));
  useEffect(() => runTests(), [runTests]);
  return (
    <Panel
      title="Tests"
      onClose={onClose}
      tools={
        <button type="button" className="button" onClick={() => isPending || runTests()}>
          <Icon name="play" /> {isPending ? "Running…" : "Run tests"}
        </button>
      }
    >
      {isPending && <Skeleton />}
      {error && (
        <p className="panel-section" role="alert">
          Couldn't run the tests: {error.message}
        </p>
      )}
      {data && data.tested !== text && (
        <p className="list-limit">The workflow has changed since the tests ran.</p>
      )}
      {data && <Report pack={action.pack} report={data.report} />}
      {!isReadOnly && (
        <div className="panel-section">
          <h3>New test</h3>
          <p className="hint">
            A test replays the results of a completed execution, and expects the same tasks and output. It
            runs no actions.
          </p>
          <ExecutionSelect label="Execution" action={action.ref} />
          <button type="button" className="button" disabled={!run} onClick={() => setSaving(true)}>
            Save as test
          </button>
        </div>
      )}
      {isSaving && run && (
        <SaveTestDialog
          run={run}
          canSave={canWriteFiles}
          onSaved={runTests}
          onClose={() => setSaving(false)}
        />
      )}
    </Panel>
  );
}
