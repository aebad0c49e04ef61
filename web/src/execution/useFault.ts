import { useQuery } from "@tanstack/react-query";
import { getFailure, type Row } from "../api/executions.ts";
import { type Fault, faultOf } from "../api/fault.ts";
import { wordFor } from "../api/status.ts";
import { useSession } from "../session.ts";
import { shortenPackPaths } from "../ui/packPaths.ts";
import { findFailCaller } from "./failedTask.ts";
import { resultQuery, workflowQuery } from "./queries.ts";

/** Why an execution failed, in words. */
export interface ShownFault {
  /** The task that the fault is in, if the execution is a workflow. */
  task: string | undefined;
  /** Follows the name of the task or action: `failed with exit code 3`. */
  outcome: string;
  /** One line; empty until the result is known. */
  summary: string;
  detail: string | null;
}

/** Lines of the detail that are shown: the log has the rest. */
const MAX_LINES = 20;

/** Reads the node's summary of a failure, which covers results of any size, and all tasks of a workflow. */
export function useFailure(row: Row, enabled: boolean) {
  return useQuery({
    queryKey: ["failure", row.id],
    queryFn: ({ signal }) => getFailure(row.id, signal),
    enabled: !useSession().isOlder && enabled,
  }).data;
}

/** Reads from its result why an execution failed. */
export function useFault(row: Row): ShownFault {
  const result = useQuery(resultQuery(row.id, row.status));
  const fault = faultOf(result.data);
  const failure = useFailure(row, !result.isPending && !result.data);
  const isCommand = fault?.origin === "fail command";
  const workflow = useQuery({ ...workflowQuery(row.id, useSession().isOlder), enabled: isCommand });
  const caller = isCommand ? findFailCaller(workflow.data?.tasks ?? [])?.name : undefined;
  const missing = result.isPending ? "" : `${wordFor(row.status)} without an error message.`;
  const summary = shortenPackPaths(fault?.summary ?? (failure?.cause || missing));
  const detail = shortenPackPaths(
    fault?.detail?.split("\n").slice(-MAX_LINES).join("\n") ?? (failure?.stderr || failure?.stdout || ""),
  );
  return {
    task: caller ?? (row.isWorkflow ? fault?.path.join(" › ") || undefined : undefined),
    outcome: caller
      ? "ran the fail command"
      : outcomeOf(row, fault, fault ? fault.exitCode : failure?.exit_code),
    summary,
    detail: detail && detail.trim() !== summary ? detail : null,
  };
}

function outcomeOf(row: Row, fault: Fault | null, exitCode?: number | null): string {
  if (fault?.origin === "transition") return "failed in a transition";
  const verb = { timeout: "timed out", abandoned: "was abandoned" }[row.status as string] ?? "failed";
  // For a workflow, the host is part of the task's path.
  const [host, ...others] = row.isWorkflow ? [] : (fault?.hosts ?? []);
  const place = host ? ` on ${host}` : "";
  const code = exitCode ? ` with exit code ${exitCode}` : "";
  const more =
    others.length > 0 ? `, and on ${others.length} more ${others.length === 1 ? "host" : "hosts"}` : "";
  return verb + place + code + more;
}
