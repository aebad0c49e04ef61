import { keepPreviousData, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import { lazy, type ReactNode, Suspense, useEffect } from "react";
import type { Row } from "../api/executions.ts";
import { type RawExecution, rowOfExecution } from "../api/raw.ts";
import { isCompleted, isFailed, wordFor } from "../api/status.ts";
import { rowCount } from "../api/table.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Files } from "../ui/ExecutionFiles.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { Cause } from "./Cause.tsx";
import { Cleanup } from "./Cleanup.tsx";
import { Detail } from "./Detail.tsx";
import { Head, shownStatus } from "./Head.tsx";
import { executionQuery, findPath } from "./queries.ts";
import { Reruns } from "./Reruns.tsx";
import type { RunSearch } from "./search.ts";
import { StepWordContext, stepWordOf } from "./stepWord.ts";
import { type Layout, Tasks } from "./Tasks.tsx";
import { hasFailedCleanup, hasFailures } from "./table/failures.ts";
import { useTable } from "./table/useTable.ts";
import { NO_PATH, useDecisive } from "./useDecisive.ts";
import { useHasResult } from "./useHasResult.ts";
import { useRunEvents } from "./useRunEvents.ts";
import "./execution.css";

const ToleratedFailures = lazy(async () => ({
  default: (await import("./table/ToleratedFailures.tsx")).ToleratedFailures,
}));

const route = getRouteApi("/executions/$id");

/** One execution: why it failed or waits, the state of its hosts or its tasks, and the log of the selected one. */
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
  const awaitsResponse = explained.at(-1)?.status === "pending";
  const path = isExplained ? explained : (way.data ?? NO_PATH);

  const tableQuery = useTable(row, search);
  const table = tableQuery.data && rowCount(tableQuery.data) > 1 ? tableQuery.data : undefined;
  const isLayoutKnown = !row.isWorkflow || !tableQuery.isPending || tableQuery.failureCount > 0;
  const layout = layoutOf(row, search, table !== undefined);
  const showsTable = layout === "table";
  const hasFailedRows = Boolean(table?.counts.failed || table?.counts.unknown);
  // The rows show a cleanup that runs only for them, and the headline of a failed run names its failures.
  const isCleanupShown =
    isCompleted(row.status) &&
    table?.columns.every(({ cleanup, once }) => !(cleanup && once)) &&
    (isFailed(row.status) || !hasFailedCleanup(table));
  const hasOutput = useHasResult(raw, showsTable && row.status === "succeeded");
  // The table has the page to itself, unless it leaves a question open.
  const isAsked = Boolean(search.task ?? search.show ?? search.line);
  const isNeeded = !showsTable || !row.isWorkflow || hasOutput || (isFailed(row.status) && !hasFailedRows);
  const isReady = decisive.isKnown || search.task !== undefined;

  const title = `${wordFor(shownStatus(raw, awaitsResponse))}: ${row.action}`;
  useEffect(() => {
    document.title = `${title} - Squall`;
  }, [title]);

  return (
    <StepWordContext value={stepWordOf(raw)}>
      <div className="run" data-is-workflow={row.isWorkflow} data-is-over={isCompleted(row.status)}>
        <Head
          raw={raw}
          row={row}
          awaitsResponse={awaitsResponse}
          listsHosts={!table?.has_only_hosts}
          selection={{ path, isChosen: search.task !== undefined }}
        />
        <Reruns reruns={tableQuery.data?.reruns ?? []} />
        {isReady && !decisive.isFormer && (
          <Cause
            raw={raw}
            row={row}
            path={explained}
            table={tableQuery.data}
            isBrief={hasFailedRows || !isLayoutKnown}
          />
        )}
        {row.status === "succeeded" && tableQuery.data && hasFailures(tableQuery.data) && (
          <Suspense>
            <ToleratedFailures row={row} />
          </Suspense>
        )}
        {row.isWorkflow && isLayoutKnown && !isCleanupShown && <Cleanup row={row} table={tableQuery.data} />}
        <Files id={row.id} status={row.status} />
        {tableQuery.error && (row.isWorkflow || table) && (
          <Failure
            error={tableQuery.error}
            retry={tableQuery.refetch}
            asOf={table && tableQuery.dataUpdatedAt}
          />
        )}
        {isLayoutKnown ? (
          <div className="run-body" data-has-sheet={showsTable && isAsked && row.isWorkflow}>
            {(row.isWorkflow || table) && (
              <Tasks
                root={row}
                layout={layout}
                table={table}
                selected={selected}
                path={path}
                search={search}
              />
            )}
            {(isAsked || isNeeded) &&
              (isReady ? (
                <Detail
                  id={selected}
                  rootId={row.id}
                  search={search}
                  canClose={showsTable && isAsked && row.isWorkflow}
                />
              ) : (
                <section className="detail">
                  <Skeleton />
                </section>
              ))}
          </div>
        ) : (
          <Skeleton />
        )}
      </div>
    </StepWordContext>
  );
}

function layoutOf(run: Row, search: RunSearch, hasTable: boolean): Layout {
  if (!run.isWorkflow) return hasTable ? "table" : "timeline";
  // Only the timeline has a zoom.
  return search.as ?? (hasTable && !search.zoom ? "table" : "timeline");
}
