import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { lazy, type ReactNode, Suspense, useRef, useState } from "react";
import { cancelExecution, changeStatus, getWait, type Row } from "../api/executions.ts";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { isCancelable, isCompleted, isFailed, type Status } from "../api/status.ts";
import { useActionPermissions, useCan, useCanEdit } from "../permissions.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Elapsed, Time } from "../time/Time.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import { useKeys } from "../ui/keys.ts";
import { CopyMenu } from "./CopyMenu.tsx";
import { EndedBy } from "./EndedBy.tsx";
import { HostLinks } from "./HostLinks.tsx";
import { executionQuery } from "./queries.ts";
import type { Selection } from "./rerunChoices.ts";

const RerunDialog = lazy(async () => ({ default: (await import("./RerunDialog.tsx")).RerunDialog }));

interface Props {
  raw: RawExecution;
  row: Row;
  /** The workflow waits for an inquiry, whether or not a user has paused it too. */
  awaitsResponse: boolean;
  selection: Selection;
}

interface HeadProps extends Props {
  /** `false` if the table has the hosts. */
  listsHosts: boolean;
}

/** Returns the status that people see: a workflow that only waits for an approval isn't paused to them. */
export function shownStatus(raw: RawExecution, awaitsResponse: boolean): Status {
  return raw.status === "paused" && awaitsResponse && !raw.context?.paused_by ? "pending" : raw.status;
}

/** What ran, how it went, who or what began it, and what can be done now. */
export function Head({ raw, row, awaitsResponse, selection, listsHosts }: HeadProps): ReactNode {
  const canEdit = useCanEdit(row.action);
  const canList = useCan("execution_list");
  // The action of a step is `WORKFLOW/STEP`.
  const registered = row.task ? row.action.replace(/\/\w+$/, "") : row.action;
  return (
    <header className="run-head">
      <nav aria-label="Breadcrumb">
        {canList === false ? <Link to="/">Overview</Link> : <Link to="/executions">Executions</Link>}
        {row.parent && <Parent id={row.parent} />}
        {row.task && <span>{row.task.name}</span>}
      </nav>
      <div className="run-title">
        <h1>
          <Link to="/actions/$ref" params={{ ref: registered }} title="View action">
            {raw.action?.title || row.action}
          </Link>
        </h1>
        <StatusText status={shownStatus(raw, awaitsResponse)} />
        <Actions raw={raw} row={row} awaitsResponse={awaitsResponse} selection={selection} />
        {row.isWorkflow && canEdit && (
          <Link
            className="button"
            to="/workflows/$ref"
            params={{ ref: registered }}
            search={{ run: row.id }}
            title="Edit the workflow with values from this execution"
          >
            <Icon name="edit" /> Edit
          </Link>
        )}
        <CopyMenu raw={raw} action={row.action} />
      </div>
      <p>
        <span>
          {isCompleted(row.status) ? "Duration " : "Elapsed "}
          <Elapsed from={row.started} to={isCompleted(row.status) ? row.ended : null} />
        </span>
        <span>
          Started <Time at={row.started} /> by <Starter raw={raw} row={row} />
        </span>
        {raw.pool && (
          <span>
            Pool <b>{raw.pool}</b>
          </span>
        )}
        {raw.hosts && listsHosts && <HostLinks label={row.isWorkflow ? "For" : "On"} hosts={raw.hosts} />}
        {raw.skipped_hosts && <HostLinks label="Skipped (out of service):" hosts={raw.skipped_hosts} />}
        {raw.skipped_by_cleanup && (
          <HostLinks
            label="Skipped by the cleanup (protected, and not used by this run):"
            hosts={Object.keys(raw.skipped_by_cleanup)}
          />
        )}
        {raw.hosts && raw.approved_by && (
          <span>
            Approved by <b>{raw.approved_by.join(", ")}</b>
          </span>
        )}
        <EndedBy raw={raw} />
        {raw.context?.["re-run"]?.ref && (
          <span>
            Re-run of{" "}
            <Link to="/executions/$id" params={{ id: raw.context["re-run"].ref }}>
              an earlier execution
            </Link>
          </span>
        )}
        {raw.action?.draft && <span>Ran an unsaved draft</span>}
        <span className="run-id">
          <code>{row.id}</code>
          <CopyButton text={row.id} name="Copy ID" />
        </span>
      </p>
    </header>
  );
}

/** The workflow that this execution is a task of, below those that it is a task of itself. */
function Parent({ id }: { id: string }): ReactNode {
  const { data } = useQuery(executionQuery(id));
  const parent = data && rowOfExecution(data);
  return (
    <>
      {parent?.parent && <Parent id={parent.parent} />}
      <Link to="/executions/$id" params={{ id }}>
        {parent?.action ?? id}
      </Link>
    </>
  );
}

function Starter({ raw, row }: { raw: RawExecution; row: Row }): ReactNode {
  if (!raw.rule) return <b>{row.user}</b>;
  return (
    <>
      rule{" "}
      <Link to="/rules/$ref" params={{ ref: raw.rule.ref }}>
        {raw.rule.ref}
      </Link>
      {raw.trigger_instance && (
        <>
          {" for "}
          <Link to="/events/$id" params={{ id: raw.trigger_instance.id }}>
            an event
          </Link>
        </>
      )}
    </>
  );
}

function Actions({ raw, row, awaitsResponse, selection }: Props): ReactNode {
  const client = useQueryClient();
  // Without the event stream, the page would show the change only when it polls next.
  const refresh = () => client.invalidateQueries({ queryKey: executionQuery(row.id).queryKey });
  const canceling = useMutation({ mutationFn: () => cancelExecution(row.id), onSuccess: refresh });
  const isAsking = row.isWorkflow && row.status === "paused" && awaitsResponse;
  const wait = useQuery({
    queryKey: ["wait", row.id, row.status],
    queryFn: ({ signal }) => getWait(row.id, signal),
    enabled: isAsking,
    retry: false,
  });
  const pausing = useMutation({
    mutationFn: (to: "pausing" | "resuming") => changeStatus(row.id, to),
    onSuccess: () => Promise.all([refresh(), isAsking && wait.refetch()]),
  });
  const canResume = row.status === "paused" && (!isAsking || wait.data?.reason === "pause");
  const canPause = !canResume && (row.status === "running" || awaitsResponse) && isCancelable(row.status);
  const [isRerunning, setRerunning] = useState(false);
  const {
    canRun = false,
    canStop = false,
    canSteer = false,
  } = useActionPermissions(row.action, row.parent ? row.id : undefined) ?? {};
  const canRerun = canRun && isCompleted(row.status) && !raw.action?.internal;
  const canCancel = canStop && isCancelable(row.status);
  // One key alone starts and stops nothing: it may be meant for another window.
  const cancel = useRef<HTMLButtonElement>(null);

  useKeys([
    ...(canRerun ? [{ key: "r", does: "Re-run", run: () => setRerunning(true) }] : []),
    ...(canCancel
      ? [{ key: "x", does: "Cancel (confirm with Enter)", run: () => cancel.current?.focus() }]
      : []),
  ]);
  const error = canceling.error ?? pausing.error;
  return (
    <div className="run-actions">
      {error && <span role="alert">{error.message}</span>}
      {canSteer && row.isWorkflow && canPause && (
        <button
          type="button"
          className="button"
          disabled={pausing.isPending}
          onClick={() => pausing.mutate("pausing")}
        >
          <Icon name="pause" /> Pause
        </button>
      )}
      {canSteer && row.isWorkflow && canResume && (
        <button
          type="button"
          className="button"
          disabled={pausing.isPending}
          onClick={() => pausing.mutate("resuming")}
        >
          <Icon name="play" /> Resume
        </button>
      )}
      {canCancel && (
        <button
          ref={cancel}
          type="button"
          className="button"
          disabled={canceling.isPending}
          onClick={() => canceling.mutate()}
        >
          <Icon name="stop" /> Cancel
        </button>
      )}
      {canRerun && (
        <button
          type="button"
          className={isFailed(row.status) ? "button primary" : "button"}
          onClick={() => setRerunning(true)}
        >
          <Icon name="rerun" /> Re-run
        </button>
      )}
      {isRerunning && (
        <Suspense>
          <RerunDialog
            raw={raw}
            selection={selection}
            canSteer={canSteer}
            onClose={() => setRerunning(false)}
          />
        </Suspense>
      )}
    </div>
  );
}
