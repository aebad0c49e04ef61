import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { type Inquiry, MAX_INQUIRIES } from "../api/inquiries.ts";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { InquiryCard } from "./InquiryCard.tsx";
import { Outcome } from "./Outcome.tsx";
import { historyQuery, inquiriesQuery, inquiryQuery } from "./queries.ts";
import "./inquiries.css";

/** Everything that waits for an answer, with the forms to give it, and the last decisions. */
export function InquiriesPage(): ReactNode {
  const inquiries = useQuery(inquiriesQuery);
  // An answered inquiry stays until the page is left, so that the confirmation can be read and nothing moves.
  const [shown, setShown] = useState<Inquiry[]>([]);
  const fresh = (inquiries.data ?? []).filter(inquiry => !shown.some(known => known.id === inquiry.id));
  if (fresh.length > 0) setShown([...shown, ...fresh]);
  return (
    <div className="inquiries">
      <h1>Approvals</h1>
      {inquiries.isPending && <Skeleton />}
      <ListLimit list={inquiries.data} name="inquiries" limit={MAX_INQUIRIES} />
      {inquiries.error && <Failure error={inquiries.error} retry={inquiries.refetch} />}
      {inquiries.data && shown.length === 0 && (
        <Notice title="No pending approvals">
          <p>Requests for approval or input from workflows appear here.</p>
        </Notice>
      )}
      {shown.map(inquiry => (
        <ListedCard
          key={inquiry.id}
          inquiry={inquiry}
          isAbsent={!inquiries.data?.some(waiting => waiting.id === inquiry.id)}
        />
      ))}
      <History shown={shown} />
    </div>
  );
}

/** A card that finds out what became of its inquiry once that is absent from the pending ones. */
function ListedCard({ inquiry, isAbsent }: { inquiry: Inquiry; isAbsent: boolean }): ReactNode {
  const { data } = useQuery({
    ...inquiryQuery(inquiry.id),
    enabled: query => isAbsent && !query.state.data?.completed_at,
  });
  return <InquiryCard inquiry={data ?? inquiry} />;
}

/** The last completed inquiries, except those that are `shown` as cards. */
function History({ shown }: { shown: Inquiry[] }): ReactNode {
  const { data = [], error, refetch } = useQuery(historyQuery);
  const past = data.filter(inquiry => !shown.some(card => card.id === inquiry.id));
  if (past.length === 0 && !error) return null;
  return (
    <section className="inquiry-history" aria-label="History">
      <h2>History</h2>
      {error && <Failure error={error} retry={refetch} />}
      <ul>
        {past.map(inquiry => (
          <li key={inquiry.id}>
            <Link to="/inquiries/$id" params={{ id: inquiry.id }}>
              {inquiry.question || "Inquiry"}
            </Link>
            <Outcome inquiry={inquiry} />
          </li>
        ))}
      </ul>
    </section>
  );
}
