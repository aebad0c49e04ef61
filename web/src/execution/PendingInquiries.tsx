import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { MAX_INQUIRIES } from "../api/inquiries.ts";
import { InquiryLinks } from "../inquiries/InquiryLinks.tsx";
import { inquiriesQuery } from "../inquiries/queries.ts";
import { ListLimit } from "../ui/ListLimit.tsx";

interface Props {
  workflow: string;
  /** The inquiry whose form is already on the page. */
  except?: string | undefined;
}

/** Links to the inquiries that a workflow waits for, including those of its items and nested workflows. */
export function PendingInquiries({ workflow, except }: Props): ReactNode {
  // The frame keeps this list up to date, if the user may see it.
  const { data = [] } = useQuery({ ...inquiriesQuery, enabled: false });
  const below = data.filter(({ id, ancestors }) => id !== except && ancestors?.includes(workflow));
  if (below.length === 0) return null;
  return (
    <section className="cause" data-group="asking" aria-label="Pending approvals">
      <h2>{except ? "Also waiting for approval" : "Waiting for approval"}</h2>
      <InquiryLinks inquiries={below} />
      <ListLimit list={data} name="approvals" limit={MAX_INQUIRIES} />
    </section>
  );
}
