import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { Row } from "../api/executions.ts";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { isCompleted } from "../api/status.ts";
import { useActionPermissions, useCanEdit } from "../permissions.ts";
import { useSession } from "../session.ts";
import { Icon } from "../ui/Icon.tsx";
import { RerunDialog } from "./RerunDialog.tsx";
import { useRerunPreview } from "./RerunPreview.tsx";
import { useRerunWarning } from "./RerunWarning.tsx";
import { keepingSuccesses } from "./RollbackChoice.tsx";

interface Props {
  /** The workflow. */
  raw: RawExecution;
  /** The executions from its first task down to the one from which it goes on. */
  path: Row[];
  /** That is what somebody most likely wants now. */
  isMain?: boolean;
}

/** Runs a workflow again from one of its tasks, as it was or with other values, if that is possible. */
export function RerunFrom({ raw, path, isMain = false }: Props): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const { isOlder } = useSession();
  const root = rowOfExecution(raw);
  const last = path.at(-1);
  const isOrquesta = raw.action?.runner_type === "orquesta" && !isOlder;
  // The banner stands for all failures, and a selected task only for its own item.
  const namesItems = isOrquesta && !isMain;
  const names = path.flatMap(row => row.task ?? []);
  const task = names
    .map(({ name, item }) => (namesItems && item != null ? `${name}[${item}]` : name))
    .join(".");
  const hasItems = last?.task?.item != null && !namesItems;
  const permissions = useActionPermissions(root.action);
  const canEdit = useCanEdit(root.action);
  // An action chain can only run again as a whole.
  const isPossible =
    root.isWorkflow && raw.action?.runner_type !== "action-chain" && isCompleted(root.status);
  const warning = useRerunWarning(isPossible ? path.flatMap(row => row.parent ?? []) : [], task);
  if (!isPossible || !permissions?.canRun || !permissions.canSteer) return null;
  if (!last && isMain && isOrquesta) return <RerunUnstarted root={root} />;
  if (!last || task === "") return null;
  return (
    <>
      <button
        type="button"
        className={isMain && !warning ? "button primary" : "button"}
        onClick={() => setOpen(true)}
      >
        <Icon name="rerun" /> {hasItems ? "Re-run failed items" : "Re-run from here"}
      </button>
      {/* Older nodes would ignore the changes. */}
      {!isOlder && canEdit && (
        <Link
          className="button"
          to="/executions/$id/rerun"
          params={{ id: root.id }}
          search={{ task, from: last.id }}
        >
          <Icon name="edit" /> Edit input and re-run
        </Link>
      )}
      {isOpen && (
        <RerunDialog
          id={root.id}
          warning={warning}
          rerun={{ tasks: [task], onlyFailedItems: hasItems }}
          ofFailures={
            isOrquesta && last.status !== "succeeded"
              ? { tasks: isMain ? undefined : [task], failedOnly: true }
              : undefined
          }
          prefersFailures
          title={`Re-run ${root.action} from ${task.replaceAll(".", " › ")}?`}
          onClose={() => setOpen(false)}
        >
          {hasItems ? "The failed items of this task run" : "This task runs"} again with the same input, and
          the workflow continues from there.
        </RerunDialog>
      )}
    </>
  );
}

/** Continues a workflow at a step that failed before it had an execution, if the server says that it can. */
function RerunUnstarted({ root }: { root: Row }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const rerun = { failedOnly: true };
  const step = useRerunPreview(root.id, keepingSuccesses(rerun)).data?.starts[0]?.task;
  const warning = useRerunWarning([root.id], step ?? "");
  if (!step) return null;
  return (
    <>
      <button type="button" className={warning ? "button" : "button primary"} onClick={() => setOpen(true)}>
        <Icon name="rerun" /> Re-run from here
      </button>
      {isOpen && (
        <RerunDialog
          id={root.id}
          warning={warning}
          rerun={rerun}
          title={`Re-run ${root.action} from ${step}?`}
          onClose={() => setOpen(false)}
        >
          The workflow continues at this step, and repeats none before it.
        </RerunDialog>
      )}
    </>
  );
}
