import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, requestAll } from "./request.ts";

export interface Webhook {
  /** The part of the address after `/webhooks/`. */
  url: string;
  /** Ref of the trigger that gets its deliveries; absent if no rule uses the URL. */
  trigger?: string;
  settings?: api.WebhookSettings;
}

/** Returns the URL of a webhook's trigger, without slashes at its ends; `null` for other triggers. */
export function webhookUrlOf(trigger: {
  type?: string;
  parameters?: Record<string, unknown>;
}): string | null {
  const url = trigger.parameters?.url;
  return trigger.type === "core.st2.webhook" && typeof url === "string"
    ? url.replace(/^\/+|\/+$/g, "")
    : null;
}

/** Returns the address that senders call. */
export function webhookAddress(url: string): string {
  return `${location.origin}/api/v1/webhooks/${url}`;
}

/** Returns the URLs that have rules or settings. */
export async function listWebhooks(signal?: AbortSignal): Promise<Webhook[]> {
  const [triggers, allSettings] = await Promise.all([
    request("GET /api/v1/webhooks", { signal }),
    requestAll("GET /api/v1/webhooksettings", { signal }),
  ]);
  const webhooks = new Map<string, Webhook>(
    allSettings.map(settings => [settings.url, { url: settings.url, settings }]),
  );
  for (const trigger of triggers) {
    const url = webhookUrlOf(trigger);
    if (url !== null) webhooks.set(url, { ...webhooks.get(url), url, trigger: trigger.ref });
  }
  return [...webhooks.values()].sort((a, b) => a.url.localeCompare(b.url));
}

/** Returns the latest rejected deliveries, newest first. */
export async function listRejections(url: string, signal?: AbortSignal): Promise<api.RejectedDelivery[]> {
  return (await orMissing(request("GET /api/v1/webhookrejections/{url}", { path: { url }, signal }))) ?? [];
}
