import type { ReactNode } from "react";
import type { RawExecution } from "../api/raw.ts";

/** Who canceled an execution, or answered an inquiry. Nothing for what ended by itself. */
export function EndedBy({ raw: { action, context, status } }: { raw: RawExecution }): ReactNode {
  const isCanceled = status === "canceled";
  const isApproval = action?.runner_type === "approval";
  const isAnswered = isApproval || (status === "succeeded" && action?.runner_type === "inquirer");
  const user = isCanceled ? context?.cancelled_by : isAnswered ? context?.resumed_by : undefined;
  const decision = status === "succeeded" ? "Approved" : "Rejected";
  if (!user) return null;
  return (
    <span>
      {isCanceled ? "Canceled" : isApproval ? decision : "Answered"} by <b>{user}</b>
    </span>
  );
}
