import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { every } from "../api/every.ts";
import { listWebhooks } from "../api/webhooks.ts";
import { NewRuleLink } from "../events/NewRuleLink.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { hasWords } from "../ui/words.ts";
import { WebhookCard } from "./WebhookCard.tsx";
import "./webhooks.css";

const route = getRouteApi("/webhooks");

/** Each webhook on the page requests its own deliveries. */
const PAGE_SIZE = 10;

/** The webhooks, each with its address, sender, rules and last deliveries. */
export function WebhooksPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const [limit, setLimit] = useState(PAGE_SIZE);
  const { data, error, isPending, refetch, dataUpdatedAt } = useQuery({
    queryKey: ["webhooks"],
    queryFn: ({ signal }) => listWebhooks(signal),
    refetchInterval: every(30_000),
  });
  const found = data?.filter(({ url, settings }) => hasWords(q, [url, settings?.sender])) ?? [];
  return (
    <div className="page">
      <header>
        <h1>Webhooks</h1>
        <SearchField
          name="Search webhooks"
          placeholder="URL or sender"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        <NewRuleLink trigger="core.st2.webhook">New webhook rule</NewRuleLink>
      </header>
      <ListLimit list={data?.filter(webhook => webhook.settings)} name="webhook settings" />
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} asOf={dataUpdatedAt || undefined} />}
      {data && found.length === 0 && (
        <Notice title={q ? `No webhooks match "${q}"` : "No webhooks yet"}>
          <p>
            To add a webhook, create a rule with the trigger <code>core.st2.webhook</code>.
          </p>
          {q && (
            <Link to="/webhooks" className="button">
              Clear search
            </Link>
          )}
        </Notice>
      )}
      {found.slice(0, limit).map(webhook => (
        <WebhookCard key={webhook.url} webhook={webhook} />
      ))}
      {found.length > limit && (
        <div className="buttons">
          <button type="button" className="button" onClick={() => setLimit(limit + PAGE_SIZE)}>
            Show more
          </button>
          {limit} of {found.length.toLocaleString("en")}
        </div>
      )}
    </div>
  );
}
