import { useQuery } from "@tanstack/react-query";
import { type Failure, getFailure, type Row } from "../api/executions.ts";
import { shortenPackPaths } from "../ui/packPaths.ts";
import { findFailCaller } from "./failedTask.ts";
import { workflowQuery } from "./queries.ts";

/** Why an execution failed, in words. */
export interface ShownFault {
  /** The task that the fault is in, if the execution is a workflow. */
  task: string | undefined;
  /** Follows the name of the task or action: `failed with exit code 3`. */
  outcome: string;
  /** One line; empty until the node has answered. */
  summary: string;
  detail: string | null;
}

/** Reads the node's summary of a failure, which covers results of any size, and all tasks of a workflow. */
export function useFailure({ id, status }: Pick<Row, "id" | "status">, enabled = true) {
  return useQuery({
    queryKey: ["failure", id, status],
    queryFn: ({ signal }) => getFailure(id, signal),
    enabled,
  });
}

/** Puts the node's summary of a failure into the words of a heading and its text. */
export function useFault(row: Row): ShownFault {
  const { data: failure, error } = useFailure(row);
  // The node names the command itself, unless it is in a child workflow.
  const isCommand = failure?.origin === "fail_command" && failure.tasks.every(task => task === "fail");
  const workflow = useQuery({ ...workflowQuery(row.id), enabled: isCommand });
  const caller = isCommand ? findFailCaller(workflow.data?.tasks ?? [])?.name : undefined;
  const unread = error ? `Couldn't load the cause: ${error.message}` : "";
  const summary = shortenPackPaths(failure?.cause || row.error || unread);
  const detail = shortenPackPaths(failure?.stderr || failure?.stdout || "");
  return {
    task: caller ?? (failure?.tasks.join(" › ") || undefined),
    outcome: caller ? "ran the fail command" : outcomeOf(row, failure),
    summary,
    detail: detail && !summary.endsWith(detail) ? detail : null,
  };
}

function outcomeOf(row: Row, failure: Failure | undefined): string {
  if (failure?.origin === "transition") return "failed in a transition";
  const verb = { timeout: "timed out", abandoned: "was abandoned" }[row.status as string] ?? "failed";
  // The hosts of a workflow may belong to several tasks.
  const [host, ...others] = row.isWorkflow ? [] : (failure?.hosts ?? []);
  const place = host ? ` on ${host.name}` : "";
  const code = failure?.exit_code ? ` with exit code ${failure.exit_code}` : "";
  const more =
    others.length > 0 ? `, and on ${others.length} more ${others.length === 1 ? "host" : "hosts"}` : "";
  return verb + place + code + more;
}
