import { useQuery } from "@tanstack/react-query";
import { LARGEST_RESULT } from "../api/executions.ts";
import type { RawExecution } from "../api/raw.ts";
import { isCompleted } from "../api/status.ts";
import { resultQuery } from "./queries.ts";
import { isEmptyOutput } from "./report.ts";

/** Returns `true` if a workflow has ended with output or errors; `undefined` until that is known. */
export function useHasResult(raw: RawExecution, isWanted = true): boolean | undefined {
  const enabled = isWanted && raw.liveaction.action_is_workflow && isCompleted(raw.status);
  const { data, isPending } = useQuery({ ...resultQuery(raw.id, raw.status), enabled });
  if (!enabled) return false;
  if (isPending) return undefined;
  return (raw.result_size ?? 0) > LARGEST_RESULT || (data !== null && !isEmptyOutput(data));
}
