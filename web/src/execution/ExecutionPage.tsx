import { keepPreviousData, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useEffect } from "react";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { isCompleted, wordFor } from "../api/status.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Files } from "../ui/ExecutionFiles.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { Cause } from "./Cause.tsx";
import { Cleanup } from "./Cleanup.tsx";
import { Detail } from "./Detail.tsx";
import { Head } from "./Head.tsx";
import { executionQuery, findPath } from "./queries.ts";
import { Tasks } from "./Tasks.tsx";
import { NO_PATH, useDecisive } from "./useDecisive.ts";
import { useRunEvents } from "./useRunEvents.ts";
import "./execution.css";

const route = getRouteApi("/executions/$id");

/** One execution: why it failed or waits, its tasks in time, and the log of the selected one. */
export function ExecutionPage(): ReactNode {
  const { id } = route.useParams();
  const execution = useQuery(executionQuery(id));
  useRunEvents(id);
  if (execution.data) return <Run key={id} raw={execution.data} />;
  const fault = blockingError(execution);
  if (fault) return <Failure error={fault} retry={execution.refetch} />;
  return <Skeleton />;
}

function Run({ raw }: { raw: RawExecution }): ReactNode {
  const search = route.useSearch();
  useBackKey("/executions");
  const client = useQueryClient();
  const row = rowOfExecution(raw);
  const decisive = useDecisive(row);
  const explained = decisive.path;
  const selected = search.task ?? explained.at(-1)?.id ?? row.id;
  const isExplained = explained.some(task => task.id === selected);
  const way = useQuery({
    queryKey: ["path", row.id, selected],
    queryFn: () => findPath(client, row.id, selected),
    enabled: selected !== row.id && !isExplained,
    staleTime: Number.POSITIVE_INFINITY,
    placeholderData: keepPreviousData,
  });
  const isReady = decisive.isKnown || search.task !== undefined;

  const title = `${wordFor(row.status)}: ${row.action}`;
  useEffect(() => {
    document.title = `${title} - Squall`;
  }, [title]);

  return (
    <div className="run" data-is-workflow={row.isWorkflow} data-is-over={isCompleted(row.status)}>
      <Head raw={raw} row={row} awaitsResponse={explained.at(-1)?.status === "pending"} />
      {isReady && !decisive.isFormer && <Cause raw={raw} row={row} path={explained} />}
      {row.isWorkflow && <Cleanup row={row} />}
      <Files id={row.id} status={row.status} />
      <div className="run-body">
        {row.isWorkflow && (
          <Tasks
            root={row}
            selected={selected}
            path={isExplained ? explained : (way.data ?? NO_PATH)}
            search={search}
          />
        )}
        {isReady ? (
          <Detail
            id={selected}
            root={raw}
            path={isExplained ? NO_PATH : (way.data ?? NO_PATH)}
            search={search}
          />
        ) : (
          <section className="detail">
            <Skeleton />
          </section>
        )}
      </div>
    </div>
  );
}
