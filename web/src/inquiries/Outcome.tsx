import type { ReactNode } from "react";
import type { Inquiry } from "../api/inquiries.ts";
import { wordFor } from "../api/status.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { Time } from "../time/Time.tsx";

/** How a completed inquiry ended: who decided, when and why. */
export function Outcome({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const { approval, completed_at, responded_by, status } = inquiry;
  if (!status || !completed_at) return null;
  const user = approval?.decided_by ?? responded_by;
  const decision = approval?.approved ? "Approved" : "Rejected";
  const ending = status === "timeout" ? "Expired" : wordFor(status);
  return (
    <div className="inquiry-outcome">
      <StatusIcon status={status} />
      <p>
        {user ? `${approval ? decision : "Answered"} by ${user}` : ending} ·{" "}
        <Time at={Date.parse(completed_at)} />
      </p>
      {approval?.comment && <q className="inquiry-text">{approval.comment}</q>}
    </div>
  );
}
