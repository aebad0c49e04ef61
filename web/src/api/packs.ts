import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { ApiError, request, requestAll, requestText, send } from "./request.ts";
import type { Body } from "./routes.ts";
import { type Schemas, schemasOf } from "./schemas.ts";
import { reportWarnings, warningsIn } from "./warnings.ts";

const SUMMARY = ["ref", "name", "description", "version", "author"] as const;

export type PackSummary = Pick<api.Pack, (typeof SUMMARY)[number]>;

export function listPacks(signal?: AbortSignal): Promise<PackSummary[]> {
  return requestAll("GET /api/v1/packs", { query: { include_attributes: [...SUMMARY] }, signal });
}

export type Pack = api.Pack;

export function getPack(ref: string, signal?: AbortSignal): Promise<Pack> {
  return request("GET /api/v1/packs/{ref}", { path: { ref }, signal });
}

/** State of a pack on a node. */
export type PackNode = api.PackNode;

export type PackState = api.PackState;

export type PackNodes = api.PackNodes;

export function getPackNodes(ref: string, signal?: AbortSignal): Promise<PackNodes> {
  return request("GET /api/v1/packs/{ref}/nodes", { path: { ref }, signal });
}

/** Returns the state of each installed pack on all nodes together. */
export function listPackStates(signal?: AbortSignal): Promise<Record<string, PackState>> {
  return request("GET /api/v1/packs/views/states", { signal });
}

/** A pack in the index. */
export type IndexedPack = api.IndexedPack;

/** Returns what the index knows, by ref. */
export async function readIndex(signal?: AbortSignal): Promise<Record<string, IndexedPack>> {
  return (await request("GET /api/v1/packs/index", { signal })).index;
}

/** Each of its `packs` is a name, an address or `name=version`. */
export type Installation = Body<"POST /api/v1/packs/install">;

/** Returns the installation from a pack's stored source, which keeps a pinned version. */
export function updateOf(ref: string): Installation {
  return { packs: [`squall://packs/${ref}`] };
}

/** Fixes an update to the commit that its plan shows, because a branch may move while the plan is read. */
export function asPlanned(installation: Installation, plans: PackPlan[]): Installation {
  const packs = installation.packs.map(source => {
    const commit = plans.find(plan => updateOf(plan.pack).packs.includes(source))?.commit;
    return commit ? `${source}@${commit}` : source;
  });
  return { ...installation, packs };
}

export function rollbackOf(ref: string, revision: string): Installation {
  return { packs: [`squall://packs/${ref}/${revision}`], skip_dependencies: true };
}

export type PackPlan = api.PackPlan;

/** Returns what an installation would change in each pack, including dependencies. */
export function planInstallation(body: Installation, signal?: AbortSignal): Promise<PackPlan[]> {
  return request("POST /api/v1/packs/plan", { query: { diff: true }, body, signal });
}

/** Starts an installation, and returns the id of its execution. */
export async function installPacks(body: Installation, key: string): Promise<string> {
  const headers = { "Idempotency-Key": key };
  return (await request("POST /api/v1/packs/install", { body, headers })).execution_id;
}

export async function removePack(ref: string, key: string): Promise<string> {
  const headers = { "Idempotency-Key": key };
  return (await request("POST /api/v1/packs/uninstall", { body: { packs: [ref] }, headers })).execution_id;
}

export function createPack(ref: string, description?: string): Promise<Pack> {
  return request("POST /api/v1/packs", { body: { ref, description, edition: 2, least_permissions: true } });
}

/** Returns the files that were edited since the installation; `null` if the node doesn't have the pack. */
export function getDrift(ref: string, signal?: AbortSignal): Promise<api.ChangedFile[] | null> {
  return orMissing(request("GET /api/v1/packs/{ref}/drift", { path: { ref }, signal }));
}

export type PackFile = api.ListedFile;

export interface PackTree {
  files: PackFile[];
  /** Names the state of all files. */
  version: string | null;
}

/** Returns names and sizes of the files; `null` if the node doesn't have the pack. */
export async function getTree(ref: string, signal?: AbortSignal): Promise<PackTree | null> {
  const answer = await orMissing(send("GET /api/v1/packs/{ref}/tree", { path: { ref }, signal }));
  return answer && { files: answer.body.files, version: answer.headers.get("ETag") };
}

export function readFile(ref: string, path: string, signal?: AbortSignal): Promise<string> {
  return requestText("GET /api/v1/packs/views/file/{ref}/{path}", { path: { ref, path }, signal });
}

export type FileChanges = Body<"PUT /api/v1/packs/{ref}/files">;

/** Changes files of a pack in the version that was read. Returns why some can't be registered. */
export async function changeFiles(
  ref: string,
  changes: FileChanges,
  version: string | null,
): Promise<string[]> {
  const headers: Record<string, string> = version ? { "If-Match": version } : {};
  const updated = await request("PUT /api/v1/packs/{ref}/files", { path: { ref }, body: changes, headers });
  reportWarnings(updated.warnings ?? []);
  return updated.skipped;
}

export type Revision = api.PackRevision;

export async function listRevisions(ref: string, signal?: AbortSignal): Promise<Revision[]> {
  return (await orMissing(request("GET /api/v1/packs/{ref}/revisions", { path: { ref }, signal }))) ?? [];
}

/** A file that differs between two revisions. */
export type FileDifference = api.FileDifference;

/** Returns the files that have changed between a revision and `to`, by default the current one. */
export function getDifferences(
  ref: string,
  revision: string,
  to: string | undefined,
  signal?: AbortSignal,
): Promise<FileDifference[]> {
  return request("GET /api/v1/packs/{ref}/revisions/{id}/diff", {
    path: { ref, id: revision },
    query: { to },
    signal,
  });
}

export async function getConfigSchema(ref: string, signal?: AbortSignal): Promise<Schemas | null> {
  const answer = await orMissing(
    request("GET /api/v1/config_schemas/{pack}", { path: { pack: ref }, signal }),
  );
  return answer && schemasOf(answer.attributes);
}

export interface PackConfig {
  values: Record<string, unknown>;
  version: string | null;
}

/** Returns a pack's configuration, with masked secrets; without values if there is none. */
export async function getConfig(ref: string, signal?: AbortSignal): Promise<PackConfig> {
  const answer = await orMissing(send("GET /api/v1/configs/{pack}", { path: { pack: ref }, signal }));
  return { values: answer?.body.values ?? {}, version: answer?.headers.get("ETag") ?? null };
}

/** Replaces a pack's configuration, if it is still the one that was read. */
export async function changeConfig(
  ref: string,
  values: Record<string, unknown>,
  version: string | null,
): Promise<string[]> {
  const headers: Record<string, string> = version ? { "If-Match": version } : { "If-None-Match": "*" };
  const options = { path: { pack: ref }, query: { encrypt: true }, body: values, headers };
  return warningsIn((await send("PUT /api/v1/configs/{pack}", options)).headers);
}

/** What other packs have that uses a pack, by ref. */
export type Dependents = api.PackDependents;

/** Returns what would fail without a pack; `null` if the node doesn't have the pack. */
export function getDependents(ref: string, signal?: AbortSignal): Promise<Dependents | null> {
  return orMissing(request("GET /api/v1/packs/{ref}/dependents", { path: { ref }, signal }));
}

export type PackSetup = api.PackSetup;

/** Returns the icon and missing configuration of each pack, by ref. */
export async function listPackSetups(signal?: AbortSignal): Promise<Map<string, PackSetup>> {
  const setups = await request("GET /api/v1/packs/views/setup", { signal });
  return new Map(setups.map(setup => [setup.pack, setup]));
}

/** Returns `true` for the source of a pack that was uploaded, or created in the UI. */
export function isUpload(source: string): boolean {
  return source.startsWith("squall://uploads");
}

/** Sends a request that adds something to a pack. If the pack doesn't exist, creates it and sends the request again. */
export async function creatingPack<T>(pack: string, add: () => Promise<T>): Promise<T> {
  try {
    return await add();
  } catch (error) {
    if (
      !(
        error instanceof ApiError && /^(Content p|P)ack ".*" (is not found|doesn't exist)/.test(error.message)
      )
    )
      throw error;
  }
  await createPack(pack).catch(error => {
    // With 409, someone else has just created it.
    if (!(error instanceof ApiError && error.status === 409)) throw error;
  });
  return add();
}
