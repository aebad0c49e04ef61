import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { Row } from "../../api/executions.ts";
import { groupOf, isCompleted } from "../../api/status.ts";
import { getTable, type RowSelection } from "../../api/table.ts";

/** Time between two reads of the table, however many items change meanwhile. */
const ACTIVE_INTERVAL = 1500;
const WAITING_INTERVAL = 10_000;

/** Reads a page of an execution's table, and keeps it up to date until the execution has completed. */
export function useTable(run: Row, { state, q, page }: RowSelection) {
  const mayChange = !isCompleted(run.status) && (run.isWorkflow || (run.hosts?.length ?? 0) > 1);
  const interval = groupOf(run.status) === "active" ? ACTIVE_INTERVAL : WAITING_INTERVAL;
  return useQuery({
    queryKey: ["table", run.id, run.status, { state, q, page }],
    queryFn: ({ signal }) => getTable(run.id, { state, q, page }, signal),
    placeholderData: keepPreviousData,
    refetchInterval: mayChange && interval,
    // A completed execution can still get re-runs.
    staleTime: 0,
  });
}
