import { queryOptions } from "@tanstack/react-query";
import { every } from "../api/every.ts";
import { getInquiry, listCompletedInquiries, listInquiries } from "../api/inquiries.ts";

export const inquiriesQuery = queryOptions({
  queryKey: ["inquiries"],
  queryFn: ({ signal }) => listInquiries(signal),
  refetchInterval: every(60_000),
});

// The following keys begin with that of the list, so that they are read again with it.

export const historyQuery = queryOptions({
  queryKey: ["inquiries", "completed"],
  queryFn: ({ signal }) => listCompletedInquiries(signal),
});

export function inquiryQuery(id: string) {
  return queryOptions({ queryKey: ["inquiries", id], queryFn: ({ signal }) => getInquiry(id, signal) });
}
