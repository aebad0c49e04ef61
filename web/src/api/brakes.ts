/** Mutes and suspensions, which keep enabled rules from firing. */
import type * as api from "./generated.ts";
import { request } from "./request.ts";
import type { Body } from "./routes.ts";

export type Mute = api.RuleMute;
export type Suspension = api.RuleSuspension;

export interface Brakes {
  mutes: Mute[];
  suspensions: Suspension[];
}

export async function getBrakes(signal?: AbortSignal): Promise<Brakes> {
  const [mutes, suspensions] = await Promise.all([
    request("GET /api/v1/rulemutes", { signal }),
    request("GET /api/v1/rulesuspensions", { signal }),
  ]);
  return { mutes, suspensions };
}

export function createMute(body: Body<"POST /api/v1/rulemutes">): Promise<Mute> {
  return request("POST /api/v1/rulemutes", { body });
}

export async function deleteMute(id: string): Promise<void> {
  await request("DELETE /api/v1/rulemutes/{id}", { path: { id } });
}

export async function resumeRule(ref: string): Promise<void> {
  await request("POST /api/v1/rules/{ref}/resume", { path: { ref } });
}
