import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { forceCancel, type Row } from "../api/executions.ts";
import { isCompleted, type Status, wordFor } from "../api/status.ts";
import type { Table } from "../api/table.ts";
import { useActionPermissions } from "../permissions.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { cleanupTasks } from "./cleanupTasks.ts";
import { workflowQuery } from "./queries.ts";
import { useStepWord } from "./stepWord.ts";
import { stepFailures } from "./table/failures.ts";
import { decisiveOf, isEarlier } from "./timeline/tasks.ts";
import { useFailure } from "./useFault.ts";

/** The state of a workflow's cleanup, apart from the outcome that led to it. */
export function Cleanup({ row, table }: { row: Row; table: Table | undefined }): ReactNode {
  const { data: workflow } = useQuery(workflowQuery(row.id));
  const sections = workflow && cleanupTasks(workflow.graph);
  const { step } = useStepWord();
  const isOver = isCompleted(row.status);
  const { data: failure } = useFailure(row, isOver && row.status !== "succeeded" && !!sections?.size);
  if (!workflow || !sections?.size) return null;
  const begun = [...sections.keys()].flatMap(name => {
    const task = workflow.tasks.findLast(task => task.name === name);
    return task && !isEarlier(task, row) ? [task] : [];
  });
  const causes = begun.flatMap(task => {
    const cause = decisiveOf(task)?.error;
    return cause ? [`${task.name}: ${cause}`] : [];
  });
  const fault = failure?.has_failed_cleanup ? (causes[0] ?? failure.cause) : null;
  const failuresOf = (name: string): string => (table ? stepFailures(table, name) : "");
  const hasFailed = fault || begun.some(task => failuresOf(task.name));
  const isRelevant =
    hasFailed || row.status === "canceling" || (begun.length > 0 && row.status !== "succeeded");
  if (!isRelevant) return null;
  return (
    <section className="cause" data-group={hasFailed ? "failed" : "waiting"} aria-label="Cleanup">
      <h2>{hasFailed ? "Cleanup reported an error" : "Cleanup"}</h2>
      {fault && <p className="cause-text">{fault}</p>}
      {!fault && begun.length === 0 && <p>It starts once the running {step}s have ended.</p>}
      <div className="cause-end">
        {begun.map(task => (
          <p key={task.id}>
            <Link to="." search={old => ({ ...old, task: decisiveOf(task)?.id, line: undefined })}>
              {task.name}
            </Link>{" "}
            ({outcomeText(task.status, failuresOf(task.name))})
          </p>
        ))}
        {!isOver && <SkipButton row={row} />}
      </div>
    </section>
  );
}

/** A step that has ended is described by its failures, since it succeeds despite those within `max_failures`. */
function outcomeText(status: Status, failures: string): string {
  const word = wordFor(status).toLowerCase();
  if (!failures) return word;
  return isCompleted(status) ? failures : `${word}, ${failures}`;
}

function SkipButton({ row }: { row: Row }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const skipping = useMutation({ mutationFn: () => forceCancel(row.id), onSuccess: () => setOpen(false) });
  const permissions = useActionPermissions(row.action, row.parent ? row.id : undefined);
  if (!permissions?.canSteer) return null;
  return (
    <>
      <button type="button" className="button" onClick={() => setOpen(true)}>
        Force cancel
      </button>
      {isOpen && (
        <Confirm
          title={`Cancel ${row.action} without cleanup?`}
          action="Skip cleanup"
          isPending={skipping.isPending}
          error={skipping.error}
          onConfirm={skipping.mutate}
          onClose={() => setOpen(false)}
        >
          <p>The rest of the cleanup is skipped.</p>
        </Confirm>
      )}
    </>
  );
}
