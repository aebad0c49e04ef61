import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { getWait, type Row, type Wait } from "../api/executions.ts";
import type { RawExecution } from "../api/raw.ts";
import { groupOf, isFailed } from "../api/status.ts";
import type { Table } from "../api/table.ts";
import { Answer } from "../inquiries/Answer.tsx";
import { useCan } from "../permissions.ts";
import { exact } from "../time/format.ts";
import { Lasting, Time } from "../time/Time.tsx";
import { useZone } from "../time/zone.ts";
import { AwaitedApproval } from "./AwaitedApproval.tsx";
import { ClosedWindow } from "./ClosedWindow.tsx";
import { changedParameters } from "./changes.ts";
import { DefinitionChange } from "./Definition.tsx";
import { Obstacle } from "./Obstacle.tsx";
import { PendingInquiries } from "./PendingInquiries.tsx";
import { executionQuery, findLastSuccess } from "./queries.ts";
import { useStepWord } from "./stepWord.ts";
import { furtherFailures } from "./table/failures.ts";
import { useItems } from "./timeline/useItems.ts";
import { useFailure, useFault } from "./useFault.ts";
import { canHideRejection, useRejection } from "./useRejection.ts";
import { isCoreWait, WaitNotice } from "./WaitNotice.tsx";
import { runnerWaitText } from "./waits.ts";

interface Props {
  raw: RawExecution;
  row: Row;
  /** The executions from the first task down to the one that decided. */
  path: Row[];
  /** The table below has the failures of all hosts. */
  isBrief: boolean;
  /** The page of the table that is loaded. */
  table: Table | undefined;
}

/** Says why an execution failed or waits, with what helps beside it. */
export function Cause(props: Props): ReactNode {
  if (isFailed(props.row.status)) return <Failed {...props} />;
  if (canHideRejection(props.row)) return <Rejection row={props.row} />;
  const waiting = ["waiting", "asking"].includes(groupOf(props.row.status));
  const decisive = props.path.at(-1);
  const shown = waiting && decisive?.status === "pending" ? decisive.id : undefined;
  return (
    <>
      {waiting && <Waiting {...props} />}
      {props.row.status === "running" && decisive && groupOf(decisive.status) === "waiting" && (
        <BlockedTask row={decisive} />
      )}
      {props.row.status === "running" && <UnreachableHost row={props.row} />}
      {["pausing", "canceling"].includes(props.row.status) && props.raw.context?.paused_by && (
        <HeldCleanup row={props.row} />
      )}
      <PendingInquiries workflow={props.row.id} except={shown} />
    </>
  );
}

function Failed({ raw, row, path, isBrief, table }: Props): ReactNode {
  const { Step } = useStepWord();
  const { task, outcome, summary, detail } = useFault(path.at(-1) ?? row);
  const item = table?.rows.find(({ cells }) =>
    cells.some(cell => cell?.execution && cell.execution === path.at(-1)?.id),
  );
  const hosts = useFailure(row).data?.hosts.map(host => host.name) ?? [];
  const further = table ? furtherFailures(table) : [];
  return (
    <section className="cause" data-group="failed" data-is-brief={isBrief} aria-label="Cause">
      <h2>
        {path.length > 0 || task ? `${Step} ` : row.action}
        <Path path={path} item={item?.name} />
        {path.length > 0 && task && " › "}
        {task} {outcome}
        {further.length > 0 && `. ${further.join(" ")}`}
      </h2>
      {summary && <p className="cause-text">{summary}</p>}
      {detail && !isBrief && <pre>{detail}</pre>}
      {hosts.length > 1 && !isBrief && (
        <p>
          {hosts.length} hosts failed: {hosts.join(", ")}
        </p>
      )}
      <SinceSuccess raw={raw} row={row} />
    </section>
  );
}

function Rejection({ row }: { row: Row }): ReactNode {
  const { Step } = useStepWord();
  const { data: approval, error, refetch } = useRejection(row);
  if (error) {
    return (
      <section className="cause" data-group="asking" role="alert">
        <h2>Couldn't check approvals</h2>
        <p className="cause-text">{error.message}</p>
        <div className="cause-end">
          <button type="button" className="button" onClick={() => void refetch()}>
            Try again
          </button>
        </div>
      </section>
    );
  }
  if (!approval) return null;
  return (
    <section className="cause" data-group="asking" aria-label="Rejection">
      <h2>
        {Step} <Path path={[approval]} /> wasn't approved
      </h2>
      <p className="cause-text">{approval.error}</p>
    </section>
  );
}

/** `item` is the table's name for the outermost item on the path. */
function Path({ path, item }: { path: Row[]; item?: string }): ReactNode {
  const outermost = path.find(row => row.task?.item != null);
  // The heading names the hosts anyway.
  const label = (name: string): string => (path.at(-1)?.hosts?.includes(name) ? "" : ` (${name})`);
  return path.map((row, index) => (
    <span key={row.id}>
      <Link to="." search={old => ({ ...old, task: row.id, host: undefined, line: undefined })}>
        {row.task?.name ?? row.action}
      </Link>
      {row.task?.item != null &&
        (row === outermost && item ? label(item) : <ItemName row={row} label={label} />)}
      {index < path.length - 1 && " › "}
    </span>
  ));
}

function ItemName({ row, label }: { row: Row; label: (name: string) => string }): ReactNode {
  const { nameOf } = useItems(row.parent, row.task?.instance ?? "", true);
  return label(nameOf(row));
}

/** Says what is different from the last time that the same action succeeded. */
function SinceSuccess({ raw, row }: { raw: RawExecution; row: Row }): ReactNode {
  const last = useQuery({
    queryKey: ["last success", row.id],
    queryFn: ({ signal }) => findLastSuccess(row, signal),
    enabled: useCan("execution_list") === true,
    staleTime: Number.POSITIVE_INFINITY,
  });
  const before = useQuery({ ...executionQuery(last.data?.id ?? ""), enabled: !!last.data });
  if (!last.data || !before.data) return null;
  const changes = changedParameters(before.data.parameters, raw.parameters);
  return (
    <div className="since">
      <p>
        Last succeeded{" "}
        <Link to="/executions/$id" params={{ id: last.data.id }}>
          <Time at={last.data.started} />
        </Link>
        {changes.length === 0 ? " with the same parameters" : ". Changed since then:"}
      </p>
      {changes.length > 0 && (
        <ul>
          {changes.map(({ name, from, to }) => (
            <li key={name}>
              {name}: <del>{from}</del> → <ins>{to}</ins>
            </li>
          ))}
        </ul>
      )}
      <DefinitionChange before={last.data.id} after={row.id} />
    </div>
  );
}

function Waiting({ raw, row, path }: Props): ReactNode {
  const decisive = path.at(-1) ?? row;
  const asks = decisive.status === "pending";
  const { Step } = useStepWord();
  const task = decisive.task ? `${Step} ${decisive.task.name}` : "This execution";
  return (
    <section className="cause" data-group={asks ? "asking" : groupOf(row.status)} aria-label="Reason">
      {asks && <h2>{task} needs approval.</h2>}
      {asks && <Answer id={decisive.id} />}
      {!asks && row.status === "paused" && <Paused raw={raw} row={row} />}
      {!asks && row.status !== "paused" && <Start raw={raw} row={row} />}
    </section>
  );
}

function Paused({ raw, row }: { raw: RawExecution; row: Row }): ReactNode {
  const { data } = useWait(row);
  const { step } = useStepWord();
  const by = raw.context?.paused_by ? ` by ${raw.context.paused_by}` : "";
  return (
    <>
      <h2>{`Paused${by}. No new ${step}s start until the workflow is resumed.`}</h2>
      {data?.reason === "pause" && data.message && <p className="cause-text">{data.message}</p>}
    </>
  );
}

/** Explains a workflow that a restore has paused, and that has another status than `paused`. */
function HeldCleanup({ row }: { row: Row }): ReactNode {
  const { data } = useWait(row);
  if (data?.reason !== "pause" || !data.message) return null;
  return (
    <section className="cause" data-group="asking" aria-label="Reason">
      <h2>The workflow is waiting for a decision.</h2>
      <p className="cause-text">{data.message}</p>
    </section>
  );
}

/** Explains a run with a script that no node can follow at present. */
function UnreachableHost({ row }: { row: Row }): ReactNode {
  const { data } = useWait(row);
  if (data?.reason !== "outside_system" || !data.message) return null;
  return (
    <section className="cause" data-group="waiting" aria-label="Reason">
      <h2>Squall has lost contact with a script.</h2>
      <p className="cause-text">{data.message}</p>
    </section>
  );
}

/** Says when an execution can begin, and who is in its way. */
function Start({ raw, row }: { raw: RawExecution; row: Row }): ReactNode {
  const zone = useZone();
  const due = row.started + (raw.delay ?? 0);
  const { data } = useWait(row);
  if (data?.window && data.until) return <ClosedWindow row={row} policy={data.window} until={data.until} />;
  if (data?.inquiry) return <AwaitedApproval id={data.inquiry} />;
  if (data && isCoreWait(data)) return <WaitNotice row={row} wait={data} />;
  if (due > Date.now()) return <h2>Scheduled to start at {exact(due, zone)}.</h2>;
  if (data?.message && data.reason !== "policy") return <Obstacle wait={data} />;
  const policies = data?.policies ?? [];
  if (policies.length > 0)
    return policies.map(policy => <Policy key={policy.lock ?? policy.ref} policy={policy} />);
  return <h2>{data ? runnerWaitText(data.pool) : "Waiting to start"}.</h2>;
}

/** How often the place in the line is read. */
const WAIT_INTERVAL = 5000;

function useWait(row: Row) {
  return useQuery({
    queryKey: ["wait", row.id, row.status],
    queryFn: ({ signal }) => getWait(row.id, signal),
    refetchInterval: WAIT_INTERVAL,
  });
}

/** Explains a running workflow whose task can't start. Ordinary short waits show nothing. */
function BlockedTask({ row }: { row: Row }): ReactNode {
  const { data } = useWait(row);
  if (data && isCoreWait(data)) {
    return (
      <section className="cause" data-group="waiting" aria-label="Reason">
        <WaitNotice row={row} wait={data} />
      </section>
    );
  }
  if (!data?.message) return null;
  return (
    <section className="cause" data-group="waiting" aria-label="Reason">
      {data.window && data.until ? (
        <ClosedWindow key={row.id} row={row} policy={data.window} until={data.until} />
      ) : (
        <Obstacle wait={data} task={row.task?.name ?? row.action} />
      )}
    </section>
  );
}

function Policy({ policy }: { policy: Wait["policies"][number] }): ReactNode {
  const place =
    policy.ahead === 0 ? "This one is next" : `This one is number ${policy.ahead + 1} in the queue`;
  return (
    <>
      {policy.lock ? (
        <h2>
          Another change is using {policy.lock}. {place}.
        </h2>
      ) : (
        <h2>
          Policy{" "}
          {policy.ref && (
            <Link to="/policies/$ref" params={{ ref: policy.ref }}>
              {policy.ref}
            </Link>
          )}{" "}
          allows {policy.threshold} at a time. {place}.
        </h2>
      )}
      <ul>
        {policy.holders.map(holder => (
          <li key={holder.id}>
            <Link to="/executions/$id" params={{ id: holder.id }}>
              {holder.action}
            </Link>{" "}
            has been running <Lasting since={Date.parse(holder.start_timestamp)} />
          </li>
        ))}
      </ul>
    </>
  );
}
