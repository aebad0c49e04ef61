import type * as api from "./generated.ts";
import { request, requestAll, send } from "./request.ts";
import type { Body } from "./routes.ts";

/** Keys belong to everybody or to one user. */
export type Scope = "system" | "user";

/** A key of the datastore. The value of a secret is encrypted. */
export type KeyValue = Pick<
  api.KeyValuePair,
  "name" | "value" | "secret" | "description" | "expire_timestamp"
>;

const GET = "GET /api/v1/keys/{name}";

export function listKeys(scope: Scope, signal?: AbortSignal): Promise<KeyValue[]> {
  return requestAll("GET /api/v1/keys", { query: { scope }, signal });
}

export interface StoredKey {
  key: KeyValue;
  version: string | null;
}

export async function getKey(scope: Scope, name: string, signal?: AbortSignal): Promise<StoredKey> {
  const { body, headers } = await send(GET, { path: { name }, query: { scope }, signal });
  return { key: body, version: headers.get("ETag") };
}

/** Returns the value of a secret. */
export async function revealKey(scope: Scope, name: string): Promise<string> {
  return (await request(GET, { path: { name }, query: { scope, decrypt: true } })).value;
}

/** What a user has entered for a key. */
export type KeyInput = Pick<
  Body<"PUT /api/v1/keys/{name}">,
  "name" | "value" | "secret" | "encrypted" | "description" | "ttl"
>;

/** Sets a key that still has this version; with `null`, one that doesn't exist yet; with `undefined`, any. */
export async function setKey(scope: Scope, input: KeyInput, version?: string | null): Promise<void> {
  const headers: Record<string, string> =
    version === undefined ? {} : version === null ? { "If-None-Match": "*" } : { "If-Match": version };
  await request("PUT /api/v1/keys/{name}", {
    path: { name: input.name },
    body: { ...input, scope },
    headers,
  });
}

export async function deleteKey(scope: Scope, name: string): Promise<void> {
  await request("DELETE /api/v1/keys/{name}", { path: { name }, query: { scope } });
}
