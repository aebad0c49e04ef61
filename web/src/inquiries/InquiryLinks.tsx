import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Inquiry } from "../api/inquiries.ts";
import { ShortList } from "../ui/ShortList.tsx";
import { TimeLeft } from "./InquiryCard.tsx";

/** Links to pending inquiries. Those that the user may respond to come first. */
export function InquiryLinks({ inquiries }: { inquiries: Inquiry[] }): ReactNode {
  const sorted = inquiries.toSorted(
    (a, b) => Number(a.may_answer === false) - Number(b.may_answer === false),
  );
  return (
    <ShortList>
      {sorted.map(inquiry => (
        <li key={inquiry.id}>
          <Link to="/inquiries/$id" params={{ id: inquiry.id }}>
            {inquiry.question || "Input requested"}
          </Link>
          {inquiry.expires_at && <TimeLeft until={inquiry.expires_at} />}
          <p>{factsOf(inquiry)}</p>
        </li>
      ))}
    </ShortList>
  );
}

function factsOf({ workflow, asked_by, may_answer }: Inquiry): string {
  const facts = [
    workflow?.task ? `${workflow.action} › ${workflow.task}` : workflow?.action,
    asked_by && `Requested by ${asked_by}`,
    may_answer === false && "Waiting for someone else",
  ];
  return facts.filter(Boolean).join(" · ");
}
