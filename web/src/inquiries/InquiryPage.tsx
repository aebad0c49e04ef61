import { useQuery } from "@tanstack/react-query";
import { useParams } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { InquiryCard } from "./InquiryCard.tsx";
import { inquiryQuery } from "./queries.ts";

/** One inquiry: the target of links in notifications. */
export function InquiryPage(): ReactNode {
  const { id } = useParams({ from: "/inquiries/$id" });
  const { data, error, isPending, refetch } = useQuery(inquiryQuery(id));
  return (
    <div className="inquiries">
      <h1>Approval</h1>
      {isPending && <Skeleton />}
      {data ? <InquiryCard key={id} inquiry={data} /> : error && <Failure error={error} retry={refetch} />}
    </div>
  );
}
