import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { decide, type Inquiry, type Verdict } from "../api/inquiries.ts";
import { Outcome } from "./Outcome.tsx";
import { inquiriesQuery } from "./queries.ts";

/** Approves or rejects an approval, or shows what became of it. */
export function DecisionForm({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const client = useQueryClient();
  const [comment, setComment] = useState("");
  const {
    data: approval,
    error,
    isPending,
    mutate,
  } = useMutation({
    mutationFn: (verdict: Verdict) => decide(inquiry.id, verdict, comment),
    onSettled: () => void client.invalidateQueries(inquiriesQuery),
  });
  const shown: Inquiry = approval
    ? {
        ...inquiry,
        approval,
        status: approval.approved ? "succeeded" : "failed",
        completed_at: approval.decided_at,
      }
    : inquiry;
  const failure = error && <p role="alert">{error.message}</p>;
  if (shown.completed_at) {
    return (
      <div role="status">
        <Outcome inquiry={shown} />
        {failure}
      </div>
    );
  }
  if (inquiry.may_answer === false) {
    const needsAnother = inquiry.approval?.allow_requester === false;
    return (
      <p>
        You can't approve or reject this. It needs{" "}
        {inquiry.users.length + inquiry.roles.length > 0 ? "an assigned approver" : "an approver"}
        {needsAnother && " other than the requester"}.
      </p>
    );
  }
  return (
    <fieldset disabled={isPending} className="decision">
      <label className="field">
        <span>Comment (optional)</span>
        <input className="input" value={comment} onChange={event => setComment(event.target.value)} />
      </label>
      <button type="button" className="button primary" onClick={() => mutate("approve")}>
        Approve
      </button>
      <button type="button" className="button" onClick={() => mutate("reject")}>
        Reject
      </button>
      {failure}
    </fieldset>
  );
}
