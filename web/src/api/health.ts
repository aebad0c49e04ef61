import type * as api from "./generated.ts";
import { parseJson } from "./json.ts";
import { ApiError } from "./request.ts";

export type Health = api.NodeReadiness;

/** Returns the state of the node that answers, and of what it depends on. */
export async function readHealth(signal?: AbortSignal): Promise<Health> {
  const response = await fetch("/healthz/ready", {
    headers: { Accept: "application/json" },
    signal: signal ?? null,
  });
  // A node that isn't ready says why, with status 503. A load balancer that finds no node answers in its own way.
  const health = await response
    .text()
    .then(text => parseJson<Health | null>(text))
    .catch(() => null);
  if (!Array.isArray(health?.dependencies))
    throw new ApiError(response.status, "No node reported its health.");
  return health;
}
