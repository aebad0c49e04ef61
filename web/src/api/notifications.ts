/** Routes, which send notifications. */
import type { Route } from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type { Route };

export async function listRoutes(signal?: AbortSignal): Promise<Route[]> {
  return (await orMissing(request("GET /api/v1/routes", { signal }))) ?? [];
}

/** Sends a sample, and throws with the reason if it wasn't delivered. */
export async function testRoute(ref: string): Promise<void> {
  const { error } = await request("POST /api/v1/routes/{ref}/test", { path: { ref } });
  if (error) throw new Error(error);
}
