import type * as api from "./generated.ts";
import { request, requestAll, send } from "./request.ts";
import type { Body } from "./routes.ts";

/** An API key, without the key itself. */
export type ApiKey = api.ApiKey;

export function listApiKeys(user?: string, signal?: AbortSignal): Promise<ApiKey[]> {
  return requestAll("GET /api/v1/apikeys", { query: { user }, signal });
}

export type NewApiKey = Pick<Body<"POST /api/v1/apikeys">, "user" | "metadata" | "webhooks">;

/** Makes a key and returns it: no later answer contains it. */
export async function createApiKey(input: NewApiKey, key: string): Promise<string> {
  const headers = { "Idempotency-Key": key };
  const created = await request("POST /api/v1/apikeys", { body: input, headers });
  if (created.key === null) throw new Error("The server didn't return the key.");
  return created.key;
}

/** Switches a key on or off, and changes nothing else. */
export async function switchApiKey(id: string, enabled: boolean): Promise<void> {
  const { body, headers } = await send("GET /api/v1/apikeys/{id}", { path: { id } });
  const version = headers.get("ETag");
  const { user, metadata, webhooks } = body;
  await request("PUT /api/v1/apikeys/{id}", {
    path: { id },
    body: { user, metadata, enabled, webhooks },
    headers: version ? { "If-Match": version } : {},
  });
}

export async function deleteApiKey(id: string): Promise<void> {
  await request("DELETE /api/v1/apikeys/{id}", { path: { id } });
}
