import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listEvents } from "../api/events.ts";
import { every } from "../api/every.ts";
import type { WebhookSender } from "../api/generated.ts";
import { type Webhook, webhookAddress, webhookUrlOf } from "../api/webhooks.ts";
import { outcomeOf } from "../events/outcome.ts";
import { useCan } from "../permissions.ts";
import { useRules } from "../rules/queries.ts";
import { Time } from "../time/Time.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { Rejections } from "./Rejections.tsx";

const SENDERS: Record<Exclude<WebhookSender, "any">, string> = {
  github: "GitHub",
  gitlab: "GitLab",
  slack: "Slack",
  stripe: "Stripe",
  grafana: "Grafana",
  standard: "Standard Webhooks",
  hmac: "Custom HMAC",
};

function senderOf({ settings }: Webhook): string {
  if (!settings || settings.sender === "any") return "Any client with an API key or token";
  const state = settings.enabled ? "verified by its secret" : "disabled: requests need an API key or token";
  return `${SENDERS[settings.sender]} (${state})`;
}

export function WebhookCard({ webhook }: { webhook: Webhook }): ReactNode {
  const { url, trigger } = webhook;
  const rules = useRules().data?.filter(rule => webhookUrlOf(rule.trigger ?? {}) === url) ?? [];
  return (
    <section className="webhook-card" aria-label={url}>
      <h2>{url}</h2>
      <dl>
        <dt>URL</dt>
        <dd>
          <code>{webhookAddress(url)}</code>
          <CopyButton text={webhookAddress(url)} name="Copy URL" />
        </dd>
        <dt>Sender</dt>
        <dd>{senderOf(webhook)}</dd>
        {rules.length > 0 && <dt>Rules</dt>}
        {rules.map(({ ref = "", enabled }) => (
          <dd key={ref}>
            <Link to="/rules/$ref" params={{ ref }}>
              {ref}
            </Link>
            {!enabled && "(disabled)"}
          </dd>
        ))}
      </dl>
      {trigger ? (
        <Deliveries trigger={trigger} />
      ) : (
        <p className="callout">No rule uses this URL, so deliveries are rejected.</p>
      )}
      <Rejections url={url} />
    </section>
  );
}

const SHOWN_DELIVERIES = 5;
const REFRESH_INTERVAL = 10_000;

function Deliveries({ trigger }: { trigger: string }): ReactNode {
  const canList = useCan("trigger_list");
  const { data, error, refetch } = useQuery({
    queryKey: ["deliveries", trigger],
    queryFn: ({ signal }) => listEvents({ trigger, limit: SHOWN_DELIVERIES }, undefined, signal),
    refetchInterval: every(REFRESH_INTERVAL),
    enabled: canList === true,
  });
  if (canList === false) return null;
  if (error) return <Failure error={error} retry={refetch} />;
  if (!data) return <Skeleton />;
  if (data.rows.length === 0) return <p className="quiet-text">No recent deliveries were accepted.</p>;
  return (
    <>
      <table className="rows" aria-label="Recent deliveries">
        <thead>
          <tr>
            <th>Received</th>
            <th>Outcome</th>
            <th>Payload</th>
          </tr>
        </thead>
        <tbody>
          {data.rows.map(event => (
            <tr key={event.id}>
              <td data-label="Received">
                <Link to="/events/$id" params={{ id: event.id }}>
                  <Time at={Date.parse(event.occurrence_time)} />
                </Link>
              </td>
              <td data-label="Outcome">{outcomeOf(event)}</td>
              <td data-label="Payload" title={event.about}>
                {event.about}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      <p>
        <Link to="/events" search={{ trigger }}>
          View all deliveries
        </Link>
      </p>
    </>
  );
}
