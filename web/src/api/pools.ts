import type * as api from "./generated.ts";
import { request } from "./request.ts";

export type Pool = api.Pool;

/** The pool of executions that name none. */
export const DEFAULT_POOL = "default";

/** Returns all pools. */
export async function listPools(signal?: AbortSignal): Promise<Pool[]> {
  return await request("GET /api/v1/pools", { signal });
}

/** Returns `true` if executions wait for a pool that has no runner. An idle pool may be scaled to zero on purpose. */
export function isStalled({ waiting, runners }: Pool): boolean {
  return waiting > 0 && runners.length === 0;
}
