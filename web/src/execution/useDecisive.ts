import { keepPreviousData, useQuery, useQueryClient } from "@tanstack/react-query";
import type { Row } from "../api/executions.ts";
import { findDecisive } from "./queries.ts";

export const NO_PATH: Row[] = [];

/** What explains the state of a workflow. */
export interface Decisive {
  /** The executions from the first task down to the one that decided. */
  path: Row[];
  isKnown: boolean;
  /** The path is that of the status before. */
  isFormer: boolean;
}

/** Finds the task that explains the state of an execution. A workflow that has succeeded is shown as a whole. */
export function useDecisive(row: Row): Decisive {
  const client = useQueryClient();
  const hasDecisive = row.isWorkflow && row.status !== "succeeded";
  const { data, isPending, isPlaceholderData } = useQuery({
    queryKey: ["decisive", row.id, row.status],
    queryFn: () => findDecisive(client, row),
    enabled: hasDecisive,
    placeholderData: keepPreviousData,
  });
  return {
    path: (hasDecisive && data) || NO_PATH,
    isKnown: !hasDecisive || !isPending,
    isFormer: hasDecisive && isPlaceholderData,
  };
}
