import type * as api from "./generated.ts";
import { createPack } from "./packs.ts";
import { ApiError, request, send } from "./request.ts";

export type ScriptAction = api.ScriptAction;
export type ScriptPreview = api.ScriptPreview;

export interface SavedScript {
  action: ScriptAction;
  /** Names the state of its files, for `If-Match`. */
  version: string | null;
}

const NEW_PACK_EDITION = 2;

export function previewScript(body: ScriptAction, signal?: AbortSignal): Promise<ScriptPreview> {
  return request("POST /api/v1/actions/scripts/preview", { body, signal });
}

export async function getScript(ref: string, signal?: AbortSignal): Promise<SavedScript> {
  const { body, headers } = await send("GET /api/v1/actions/{ref}/script", { path: { ref }, signal });
  return { action: body, version: headers.get("ETag") };
}

/** Creates an action, and its pack if that is missing. Returns the version. */
export async function createScript(body: ScriptAction): Promise<string | null> {
  const create = async () => (await send("POST /api/v1/actions/scripts", { body })).headers.get("ETag");
  try {
    return await create();
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 404 && error.field === "pack")) throw error;
  }
  await createPack(body.pack, undefined, NEW_PACK_EDITION).catch(error => {
    // With 409, someone else has just created it.
    if (!(error instanceof ApiError && error.status === 409)) throw error;
  });
  return create();
}

/** Replaces an action if its files are still those that were read. Returns the new version. */
export async function updateScript(body: ScriptAction, version: string | null): Promise<string | null> {
  const headers: Record<string, string> = version ? { "If-Match": version } : {};
  const path = { ref: `${body.pack}.${body.name}` };
  return (await send("PUT /api/v1/actions/{ref}/script", { path, body, headers })).headers.get("ETag");
}
