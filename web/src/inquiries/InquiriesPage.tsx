import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { type Inquiry, MAX_INQUIRIES } from "../api/inquiries.ts";
import { Time } from "../time/Time.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { Answer } from "./Answer.tsx";
import { inquiriesQuery } from "./queries.ts";
import "./inquiries.css";

/** Everything that waits for an answer, with the forms to give it. */
export function InquiriesPage(): ReactNode {
  const inquiries = useQuery(inquiriesQuery);
  // An answered inquiry stays until the page is left, so that the confirmation can be read and nothing moves.
  const [shown, setShown] = useState<Inquiry[]>([]);
  const fresh = (inquiries.data ?? []).filter(inquiry => !shown.some(known => known.id === inquiry.id));
  if (fresh.length > 0) setShown([...shown, ...fresh]);
  return (
    <div className="inquiries">
      <h1>Inquiries</h1>
      {inquiries.isPending && <Skeleton />}
      <ListLimit list={inquiries.data} name="inquiries" limit={MAX_INQUIRIES} />
      {inquiries.error && <Failure error={inquiries.error} retry={inquiries.refetch} />}
      {inquiries.data && shown.length === 0 && (
        <Notice title="No pending inquiries">
          <p>Requests for approval or input from workflows appear here.</p>
        </Notice>
      )}
      {shown.map(inquiry => (
        <Asked
          key={inquiry.id}
          inquiry={inquiry}
          isAbsent={!inquiries.data?.some(waiting => waiting.id === inquiry.id)}
        />
      ))}
    </div>
  );
}

function Asked({ inquiry, isAbsent }: { inquiry: Inquiry; isAbsent: boolean }): ReactNode {
  const { workflow, asked_at, asked_by, expires_at } = inquiry;
  return (
    <article>
      <h2>
        <Link to="/executions/$id" params={{ id: workflow?.id ?? inquiry.id }}>
          {workflow?.action ?? "Inquiry"}
        </Link>
        {workflow?.task && ` › ${workflow.task}`}
      </h2>
      {asked_at && (
        <p>
          Requested {asked_by && `by ${asked_by} `}
          <Time at={Date.parse(asked_at)} />
          {expires_at && (
            <>
              , expires <Time at={Date.parse(expires_at)} />
            </>
          )}
        </p>
      )}
      <Answer id={inquiry.id} isAbsent={isAbsent} />
    </article>
  );
}
