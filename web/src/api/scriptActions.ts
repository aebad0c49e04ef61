import type * as api from "./generated.ts";
import { creatingPack } from "./packs.ts";
import { request, send } from "./request.ts";
import { warningsIn } from "./warnings.ts";

export type ScriptAction = api.ScriptAction;
export type ScriptPreview = api.ScriptPreview;

export interface SavedScript {
  action: ScriptAction;
  /** Names the state of its files, for `If-Match`. */
  version: string | null;
}

interface SaveResult {
  version: string | null;
  /** About the rules and policies that refer to the action. */
  warnings: string[];
}

const resultOf = ({ headers }: { headers: Headers }): SaveResult => ({
  version: headers.get("ETag"),
  warnings: warningsIn(headers),
});

export function previewScript(body: ScriptAction, signal?: AbortSignal): Promise<ScriptPreview> {
  return request("POST /api/v1/actions/scripts/preview", { body, signal });
}

export async function getScript(ref: string, signal?: AbortSignal): Promise<SavedScript> {
  const { body, headers } = await send("GET /api/v1/actions/{ref}/script", { path: { ref }, signal });
  return { action: body, version: headers.get("ETag") };
}

/** Creates an action, and its pack if that is missing. */
export async function createScript(body: ScriptAction): Promise<SaveResult> {
  return creatingPack(body.pack, async () => resultOf(await send("POST /api/v1/actions/scripts", { body })));
}

/** Replaces an action if its files are still those that were read. */
export async function updateScript(body: ScriptAction, version: string | null): Promise<SaveResult> {
  const headers: Record<string, string> = version ? { "If-Match": version } : {};
  const path = { ref: `${body.pack}.${body.name}` };
  return resultOf(await send("PUT /api/v1/actions/{ref}/script", { path, body, headers }));
}
