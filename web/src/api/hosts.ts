import type * as api from "./generated.ts";
import { type Answer, OlderNodeError, request, send } from "./request.ts";

export type {
  Host,
  HostChoice,
  HostDetails,
  LastLoginTest,
  ListedHost,
  LoginTest,
  SshKey,
} from "./generated.ts";

const HOSTS_PER_PAGE = 50;

interface PageOfHosts<Entry> {
  entries: Entry[];
  /** Number of the entries on all pages. */
  total: number;
}

function pageOf<Entry>({ body: entries, headers }: Answer<Entry[]>, search: string): PageOfHosts<Entry> {
  if (headers.has("X-Limit")) return { entries, total: Number(headers.get("X-Total-Count")) };
  // A node of 0.5.0 sends all entries, whatever the search is.
  if (search) throw new OlderNodeError();
  return { entries, total: entries.length };
}

/** Returns a page of the hosts that the user may view. */
export async function listHosts(
  search: string,
  offset: number,
  signal: AbortSignal,
): Promise<PageOfHosts<api.ListedHost>> {
  const query = { q: search || undefined, limit: HOSTS_PER_PAGE, offset };
  return pageOf(await send("GET /api/v1/hosts", { query, signal }), search);
}

export function getHost(name: string, signal?: AbortSignal): Promise<api.HostDetails> {
  return request("GET /api/v1/hosts/{name}", { path: { name }, signal });
}

export function setHost(name: string, written: Record<string, unknown>): Promise<api.Host> {
  return request("PUT /api/v1/hosts/{name}", { path: { name }, written });
}

export async function deleteHost(name: string): Promise<void> {
  await request("DELETE /api/v1/hosts/{name}", { path: { name } });
}

export function testHost(name: string): Promise<api.LoginTest> {
  return request("POST /api/v1/hosts/{name}/test", { path: { name } });
}

export function trustHostKey(name: string, fingerprint: string): Promise<api.Host> {
  return request("POST /api/v1/hosts/{name}/trust", { path: { name }, body: { fingerprint } });
}

export function startMaintenance(name: string, reason: string, duration?: string): Promise<api.Host> {
  return request("PUT /api/v1/hosts/{name}/maintenance", { path: { name }, body: { reason, duration } });
}

export function endMaintenance(name: string): Promise<api.Host> {
  return request("DELETE /api/v1/hosts/{name}/maintenance", { path: { name } });
}

export async function releaseHostLock(name: string): Promise<void> {
  await request("DELETE /api/v1/hosts/{name}/lock", { path: { name } });
}

/** Returns the first groups and hosts that the user's runs of an action may use. */
export async function listHostChoices(
  action: string | undefined,
  search: string,
  signal: AbortSignal,
): Promise<PageOfHosts<api.HostChoice>> {
  const query = { action, q: search || undefined, limit: HOSTS_PER_PAGE };
  return pageOf(await send("GET /api/v1/host_choices", { query, signal }), search);
}

export function listSshKeys(signal?: AbortSignal): Promise<api.SshKey[]> {
  return request("GET /api/v1/ssh_keys", { signal });
}

export function createSshKey(name: string): Promise<api.SshKey> {
  return request("POST /api/v1/ssh_keys", { body: { name } });
}

export async function deleteSshKey(name: string): Promise<void> {
  await request("DELETE /api/v1/ssh_keys/{name}", { path: { name } });
}
