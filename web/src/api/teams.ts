import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type Team = api.Team;

/** Returns the teams that the user may see. */
export function listTeams(signal?: AbortSignal): Promise<Team[]> {
  return request("GET /api/v1/teams", { signal });
}

export function getTeam(name: string): Promise<Team | null> {
  return orMissing(request("GET /api/v1/teams/{name}", { path: { name } }));
}

/** Creates or replaces a team. */
export function setTeam(name: string, values: Record<string, unknown>): Promise<Team> {
  return request("PUT /api/v1/teams/{name}", { path: { name }, written: { ...values, name } });
}

export async function deleteTeam(name: string): Promise<void> {
  await request("DELETE /api/v1/teams/{name}", { path: { name } });
}
