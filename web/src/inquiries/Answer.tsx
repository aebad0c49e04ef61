import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Inquiry } from "../api/inquiries.ts";
import { describeRole, isMembership } from "../teams.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { DecisionForm } from "./DecisionForm.tsx";
import { Details } from "./Details.tsx";
import { inquiryQuery } from "./queries.ts";
import { ResponseForm } from "./ResponseForm.tsx";

/** An inquiry within the page of an execution. */
export function Answer({ id }: { id: string }): ReactNode {
  const { data, error } = useQuery(inquiryQuery(id));
  if (!data) return error ? <Failure error={error} /> : <Skeleton />;
  return (
    <div className="answer">
      {data.approval && <b>{data.approval.title}</b>}
      <InquiryBody key={id} inquiry={data} />
    </div>
  );
}

/** The details of an inquiry, who may respond, and its form. */
export function InquiryBody({ inquiry }: { inquiry: Inquiry }): ReactNode {
  return (
    <>
      <Details inquiry={inquiry} />
      <Assignees inquiry={inquiry} />
      {inquiry.approval ? <DecisionForm inquiry={inquiry} /> : <ResponseForm inquiry={inquiry} />}
    </>
  );
}

export function Assignees({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const whom = [
    ...inquiry.users,
    ...inquiry.roles.map(role => (isMembership(role) ? `any ${describeRole(role)}` : `role ${role}`)),
  ];
  return whom.length > 0 && <p className="inquiry-facts">Assigned to {whom.join(", ")}</p>;
}
