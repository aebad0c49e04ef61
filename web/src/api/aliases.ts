import type * as api from "./generated.ts";
import { request, requestAll } from "./request.ts";

const ATTRIBUTES = ["ref", "action_ref", "enabled", "formats"] satisfies (keyof api.ActionAlias)[];

/** Chat commands that run an action. */
export type Alias = Pick<api.ActionAlias, (typeof ATTRIBUTES)[number]>;

export function listAliases(signal?: AbortSignal): Promise<Alias[]> {
  return requestAll("GET /api/v1/actionalias", { query: { include_attributes: ATTRIBUTES }, signal });
}

/** Returns the commands of an alias as people read them. */
export function commandsOf({ formats }: Alias): string[] {
  return formats.flatMap(format => {
    if (typeof format === "string") return format;
    return format.display ?? format.representation ?? [];
  });
}

/** What a chat command leads to. */
export type MatchedCommand = api.AliasMatch;

/** Finds what a chat command would run. Nothing runs. */
export function matchCommand(command: string): Promise<MatchedCommand> {
  return request("POST /api/v1/actionalias/match", { body: { command } });
}
