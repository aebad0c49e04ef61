import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { ApiError } from "../api/request.ts";
import { Assignees } from "../inquiries/Answer.tsx";
import { inquiryQuery } from "../inquiries/queries.ts";

const MAX_RETRIES = 4;

/** The approval that an execution waits for, and who can give it. */
export function AwaitedApproval({ id }: { id: string }): ReactNode {
  const { data } = useQuery({
    ...inquiryQuery(id),
    // A new approval can't be read until it is pending.
    retry: (count, error) => count < MAX_RETRIES && error instanceof ApiError && error.status === 400,
  });
  return (
    <>
      <h2>
        It can't start until it is{" "}
        <Link to="/executions/$id" params={{ id }}>
          approved
        </Link>
        .
      </h2>
      {data && <Assignees inquiry={data} />}
    </>
  );
}
