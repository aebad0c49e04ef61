import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { LARGEST_RESULT, resultAddress } from "../api/executions.ts";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { groupOf, wordFor } from "../api/status.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { clockWithMillis, date, duration } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { blockingError } from "../ui/blockingError.ts";
import { FileOwner, sizeText } from "../ui/FileLink.tsx";
import { Icon } from "../ui/Icon.tsx";
import { JsonTree } from "../ui/JsonTree.tsx";
import { JsonView } from "../ui/JsonView.tsx";
import { useKeys } from "../ui/keys.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { Report } from "../ui/Report.tsx";
import { DefinitionView } from "./Definition.tsx";
import { EndedBy } from "./EndedBy.tsx";
import { LogView } from "./log/LogView.tsx";
import { useLog } from "./log/useLog.ts";
import { executionQuery, resultQuery } from "./queries.ts";
import { isEmptyOutput, prefersReport, reportOf } from "./report.ts";
import type { RunSearch, View } from "./search.ts";
import { useHasResult } from "./useHasResult.ts";

const NAMES: Record<View, string> = {
  log: "Log",
  result: "Result",
  input: "Input",
  definition: "Definition",
  about: "Details",
};

interface Props {
  id: string;
  /** The execution that the page is about. */
  rootId: string;
  search: RunSearch;
  canClose: boolean;
}

/** Log, result and input of the selected execution. */
export function Detail({ id, ...rest }: Props): ReactNode {
  const execution = useQuery(executionQuery(id));
  const fault = blockingError(execution);
  if (fault) return <Failure error={fault} retry={execution.refetch} />;
  if (!execution.data) {
    return (
      <section className="detail">
        <Skeleton />
      </section>
    );
  }
  return (
    <FileOwner value={id}>
      <Views key={id} raw={execution.data} {...rest} />
    </FileOwner>
  );
}

function Views({ raw, rootId, search, canClose }: Omit<Props, "id"> & { raw: RawExecution }): ReactNode {
  const isRoot = raw.id === rootId;
  const row = rowOfExecution(raw);
  const onlyErrors = search.only === "errors";
  // A workflow writes nothing itself: its log is that of all tasks.
  const output = { id: row.id, below: row.isWorkflow, onlyErrors };
  const hasResult = useHasResult(raw, !search.show);
  const opensOnLog = !row.isWorkflow || hasResult === false;
  const log = useLog(output, search.show ? search.show === "log" : opensOnLog);
  // What an action returns says more than a log without lines.
  const hasLog = opensOnLog && !(log.isComplete && log.lines.length === 0 && !onlyErrors);
  const hasBegun = !["waiting", "asking"].includes(groupOf(row.status)) || row.isWorkflow;
  // People start a runbook for its result.
  const isFinishedRunbook = row.status === "succeeded" && Boolean(raw.action?.title) && !row.isWorkflow;
  const usual: View = !hasBegun ? "input" : hasLog && !isFinishedRunbook ? "log" : "result";
  const view = search.show ?? usual;
  const [onlyHost] = !row.isWorkflow && raw.hosts?.length === 1 ? raw.hosts : [];
  // The hosts of one execution share its log, in which their lines name them.
  const isShared = raw.hosts ? raw.hosts.length > 1 : raw.action?.ref === "core.playbook";
  const host = isShared && !row.isWorkflow ? search.host : undefined;
  const navigate = useNavigate({ from: "/executions/$id" });
  const showLog = (): void => void navigate({ search: old => ({ ...old, show: "log" }), replace: true });
  useKeys([{ key: "l", does: "Show log", run: showLog }]);
  const views = Object.keys(NAMES) as View[];
  return (
    <section className="detail" aria-label={row.task?.name ?? row.action}>
      <header>
        <h2>
          <StatusIcon status={row.status} label />
          {isRoot ? (row.isWorkflow ? "Entire workflow" : row.action) : (row.task?.name ?? row.action)}
          {!isRoot && onlyHost && ` on ${onlyHost}`}
          {!isRoot && (
            <Link to="/executions/$id" params={{ id: row.id }} title="Open this execution">
              {row.action}
            </Link>
          )}
        </h2>
        {!isRoot && raw.pool && <span className="quiet-text">Pool {raw.pool}</span>}
        {!isRoot && <EndedBy raw={raw} />}
        <nav className="tabs" aria-label="Views">
          {views.map(name => (
            <Link
              key={name}
              to="."
              search={old => ({ ...old, show: name })}
              replace
              activeOptions={{ exact: true }}
              aria-current={name === view ? "true" : undefined}
            >
              {NAMES[name]}
            </Link>
          ))}
        </nav>
        {canClose && <Close />}
      </header>
      {view === "log" && <LogView key={host} log={log} marked={search.line} find={host && `[${host}]`} />}
      {view === "result" && <Result raw={raw} task={row.task?.name} />}
      {view === "input" && (
        <div className="scrolls">
          <JsonTree value={raw.parameters ?? {}} path="ctx()" />
        </div>
      )}
      {view === "definition" && <DefinitionView id={row.id} action={row.action} />}
      {view === "about" && <About raw={raw} />}
    </section>
  );
}

function Close(): ReactNode {
  const navigate = useNavigate({ from: "/executions/$id" });
  const close = (): void =>
    void navigate({
      search: ({ as, state, q, page }) => ({ as, state, q, page }),
      replace: true,
      resetScroll: false,
    });
  useKeys([{ key: "Escape", does: "Close the log", run: close }]);
  return (
    <button
      type="button"
      className="button quiet detail-close"
      aria-label="Close"
      title="Close"
      onClick={close}
    >
      <Icon name="close" />
    </button>
  );
}

/** Size in bytes from which a result is folded at first. */
const FOLDED_FROM = 1024 * 1024;

function Result({ raw, task }: { raw: RawExecution; task: string | undefined }): ReactNode {
  const result = useQuery(resultQuery(raw.id, raw.status));
  const fault = blockingError(result);
  if (fault) return <Failure error={fault} retry={result.refetch} />;
  if (result.isPending) return <Skeleton />;
  const size = raw.result_size ?? 0;
  const download = (
    <a className="button quiet" href={resultAddress(raw.id)} download>
      <Icon name="download" /> Download raw result
    </a>
  );
  if (size > LARGEST_RESULT) {
    return <Notice title={`The result is too large to display (${sizeText(size)})`}>{download}</Notice>;
  }
  if (result.data === null) return <Notice title={raw.end_timestamp ? "No result" : "No result yet"} />;
  if (raw.liveaction.action_is_workflow && isEmptyOutput(result.data)) {
    return <Notice title="This workflow returns no output" />;
  }
  return (
    <div className="scrolls">
      <JsonView
        key={raw.status}
        value={result.data}
        report={<Report value={reportOf(result.data)} name={raw.liveaction.action} />}
        startsWithReport={size <= FOLDED_FROM && prefersReport(raw, result.data)}
        path={task ? `task(${task}).result` : "result()"}
        openDepth={size > FOLDED_FROM ? 0 : undefined}
      />
      {download}
    </div>
  );
}

/** Every status with its time, and the context. */
function About({ raw }: { raw: RawExecution }): ReactNode {
  const zone = useZone();
  const { phases } = rowOfExecution(raw);
  return (
    <div className="scrolls">
      <table className="phases">
        <thead>
          <tr>
            <th>Status</th>
            <th>Time ({zone})</th>
            <th>Duration</th>
          </tr>
        </thead>
        <tbody>
          {phases.map((phase, index) => {
            const next = phases[index + 1];
            return (
              <tr key={`${phase.status} ${phase.at}`}>
                <td>{wordFor(phase.status)}</td>
                <td>
                  {date(phase.at, zone)} {clockWithMillis(phase.at, zone)}
                </td>
                <td>{next && duration(next.at - phase.at)}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
      <h3>Context</h3>
      <JsonTree value={raw.context ?? {}} path="ctx().st2" />
      {raw.trigger_instance && (
        <>
          <h3>Event</h3>
          <JsonTree value={raw.trigger_instance} path="trigger" />
        </>
      )}
    </div>
  );
}
