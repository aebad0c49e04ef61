import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { forceCancel, type Row } from "../api/executions.ts";
import { faultOf } from "../api/fault.ts";
import { isCompleted, wordFor } from "../api/status.ts";
import { isFields } from "../api/values.ts";
import { CLEANUP_LABELS } from "../catalog/cleanup.ts";
import { useActionPermissions } from "../permissions.ts";
import { useSession } from "../session.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { cleanupTasks } from "./cleanupTasks.ts";
import { resultQuery, workflowQuery } from "./queries.ts";
import { decisiveOf } from "./timeline/tasks.ts";

/** The state of a workflow's cleanup, apart from the outcome that led to it. */
export function Cleanup({ row }: { row: Row }): ReactNode {
  const { data: workflow } = useQuery(workflowQuery(row.id, useSession().isOlder));
  const sections = workflow && cleanupTasks(workflow.graph);
  const isOver = isCompleted(row.status);
  const { data: result } = useQuery({
    ...resultQuery(row.id, row.status),
    enabled: isOver && !!sections?.size,
  });
  if (!workflow || !sections?.size) return null;
  const errors = isFields(result) && Array.isArray(result.errors) ? result.errors.filter(isFields) : [];
  const fault = faultOf({ errors: errors.filter(error => error.cleanup) });
  const begun = [...sections].flatMap(([name, section]) => {
    const task = workflow.tasks.findLast(task => task.name === name);
    return task ? [{ task, section }] : [];
  });
  const isRelevant = fault || row.status === "canceling" || (begun.length > 0 && row.status !== "succeeded");
  if (!isRelevant) return null;
  return (
    <section className="cause" data-group={fault ? "failed" : "waiting"} aria-label="Cleanup">
      <h2>{fault ? "Cleanup reported an error" : "Cleanup"}</h2>
      {fault && <p className="cause-text">{[...fault.path, fault.summary].join(": ")}</p>}
      {!fault && begun.length === 0 && <p>It starts once the running tasks have ended.</p>}
      <div className="cause-end">
        {begun.map(({ task, section }) => (
          <p key={task.id}>
            {CLEANUP_LABELS[section]}:{" "}
            <Link to="." search={old => ({ ...old, task: decisiveOf(task)?.id, line: undefined })}>
              {task.name}
            </Link>{" "}
            ({wordFor(task.status).toLowerCase()})
          </p>
        ))}
        {!isOver && <SkipButton row={row} />}
      </div>
    </section>
  );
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
          <p>Cleanup tasks that haven't run yet are skipped.</p>
        </Confirm>
      )}
    </>
  );
}
