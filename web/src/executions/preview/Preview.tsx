import { keepPreviousData, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Row } from "../../api/executions.ts";
import { namedParameters, type RawExecution, rowOfExecution } from "../../api/raw.ts";
import { isCompleted, isFailed } from "../../api/status.ts";
import { executionQuery } from "../../execution/queries.ts";
import { stepWordOf } from "../../execution/stepWord.ts";
import { useDecisive } from "../../execution/useDecisive.ts";
import { useFault } from "../../execution/useFault.ts";
import { useRunEvents } from "../../execution/useRunEvents.ts";
import { Answer } from "../../inquiries/Answer.tsx";
import { StatusText } from "../../status/StatusIcon.tsx";
import { Elapsed, Time } from "../../time/Time.tsx";
import { FileOwner } from "../../ui/FileLink.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { JsonTree } from "../../ui/JsonTree.tsx";
import { useKeys } from "../../ui/keys.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { WaitReason } from "../WaitReason.tsx";
import { Outcome } from "./Outcome.tsx";
import "./preview.css";

/** An execution beside the list: why it failed or waits, what it returned or wrote last, and its parameters. */
export function Preview({ id, onClose }: { id: string; onClose: () => void }): ReactNode {
  // What was shown before stays for the moment that the next one takes.
  const { data, error, refetch } = useQuery({ ...executionQuery(id), placeholderData: keepPreviousData });
  useRunEvents(id);
  useKeys([{ key: "Escape", does: "Close preview", run: onClose }]);
  return (
    <section className="preview" aria-label="Preview">
      <button type="button" className="button quiet" aria-label="Close preview" onClick={onClose}>
        <Icon name="close" />
      </button>
      {error && <Failure error={error} retry={refetch} />}
      {!error && (data ? <Content key={data.id} raw={data} /> : <Skeleton />)}
    </section>
  );
}

function Content({ raw }: { raw: RawExecution }): ReactNode {
  const row = rowOfExecution(raw);
  const { path, isKnown } = useDecisive(row);
  const decisive = path.at(-1) ?? row;
  const parameters = namedParameters(raw.parameters);
  return (
    <FileOwner value={raw.id}>
      <header>
        <StatusText status={row.status} />
        <h2>
          <Link to="/executions/$id" params={{ id: row.id }}>
            {row.action}
          </Link>
        </h2>
        <p>
          <Time at={row.started} /> by {row.rule ?? row.user},{" "}
          {isCompleted(row.status) ? "duration " : "elapsed "}
          <Elapsed from={row.started} to={isCompleted(row.status) ? row.ended : null} />
        </p>
      </header>
      {isKnown && isFailed(row.status) && <Reason root={row} path={path} word={stepWordOf(raw).Step} />}
      {isKnown && decisive.status === "pending" && <Answer id={decisive.id} />}
      <p>
        <WaitReason row={row} />
      </p>
      {isKnown && <Outcome row={decisive} size={decisive.id === row.id ? (raw.result_size ?? 0) : null} />}
      {Object.keys(parameters).length > 0 && (
        <>
          <h3>Input</h3>
          <JsonTree value={parameters} path="ctx()" />
        </>
      )}
    </FileOwner>
  );
}

/** Why it failed, and in which task. */
function Reason({ root, path, word }: { root: Row; path: Row[]; word: string }): ReactNode {
  const { task, outcome, summary } = useFault(path.at(-1) ?? root);
  const tasks = [...path.map(row => row.task?.name ?? row.action), ...(task ? [task] : [])].join(" › ");
  return (
    <div className="preview-reason">
      <h3>
        {tasks ? `${word} ${tasks}` : root.action} {outcome}
      </h3>
      <p>{summary}</p>
    </div>
  );
}
