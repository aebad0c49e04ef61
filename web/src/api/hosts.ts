import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type { Host, HostChoice, HostDetails, LoginTest, SshKey } from "./generated.ts";

/** Returns the hosts that the user may view; `null` if the node is older. */
export function listHosts(signal?: AbortSignal): Promise<api.Host[] | null> {
  return orMissing(request("GET /api/v1/hosts", { signal }));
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

/** Returns the groups and hosts that the user's runs of an action may use. */
export async function listHostChoices(
  action: string | undefined,
  signal: AbortSignal,
): Promise<api.HostChoice[]> {
  return (await orMissing(request("GET /api/v1/host_choices", { query: { action }, signal }))) ?? [];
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
