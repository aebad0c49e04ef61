/** Messages that haven't reached their receivers. */
import type * as api from "./generated.ts";
import { request } from "./request.ts";

export type UnsentMessage = api.UnsentMessage;

export async function listUnsentMessages(signal?: AbortSignal): Promise<UnsentMessage[]> {
  return await request("GET /api/v1/outbox", { signal });
}

export async function retryMessage(id: string): Promise<void> {
  await request("POST /api/v1/outbox/{id}/retry", { path: { id } });
}

export async function dismissMessage(id: string): Promise<void> {
  await request("DELETE /api/v1/outbox/{id}", { path: { id } });
}
