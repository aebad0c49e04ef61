import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Inquiry } from "../api/inquiries.ts";
import { usePermissions } from "../permissions.ts";
import { useTimeText } from "../time/clock.ts";
import { duration } from "../time/format.ts";
import { Time } from "../time/Time.tsx";
import { Files } from "../ui/ExecutionFiles.tsx";
import { InquiryBody } from "./Answer.tsx";

/** An inquiry with its origin, its deadline and its form. */
export function InquiryCard({ inquiry }: { inquiry: Inquiry }): ReactNode {
  const { approval, workflow, asked_at, asked_by, completed_at, expires_at } = inquiry;
  const execution = workflow?.id ?? inquiry.id;
  const [canView] = usePermissions([{ permission: "execution_view", uid: `execution:${execution}` }]) ?? [];
  const withFiles = canView ? workflow?.id : inquiry.may_answer && inquiry.subject;
  const origin = [workflow?.action, workflow?.task].filter(Boolean).join(" › ");
  return (
    <article className="answer">
      <header>
        <h2>{approval?.title ?? "Input requested"}</h2>
        {expires_at && !completed_at && <TimeLeft until={expires_at} />}
      </header>
      <p className="inquiry-facts">
        {canView ? (
          <Link to="/executions/$id" params={{ id: execution }}>
            {origin || "View execution"}
          </Link>
        ) : (
          origin && <span>{origin}</span>
        )}
        {asked_at && (
          <span>
            Requested {asked_by && `by ${asked_by} `}
            <Time at={Date.parse(asked_at)} />
          </span>
        )}
      </p>
      {withFiles && <Files id={withFiles} status={`asking ${inquiry.id}`} />}
      <InquiryBody inquiry={inquiry} />
    </article>
  );
}

const MINUTE = 60_000;

/** Empty once the time has passed: an inquiry that wasn't given a time to live may outlast it. */
export function TimeLeft({ until }: { until: string }): ReactNode {
  const text = useTimeText(now => {
    const left = Date.parse(until) - now;
    if (left <= 0) return "";
    return left < MINUTE ? "Under 1 min left" : `${duration(left - (left % MINUTE))} left`;
  });
  return text && <time dateTime={until}>{text}</time>;
}
