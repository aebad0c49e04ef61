import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, requestAll, send } from "./request.ts";
import type { Body } from "./routes.ts";
import { type Schemas, schemasOf } from "./schemas.ts";

/** A rule for the executions of an action, such as how many may run at a time. */
export type Policy = api.Policy;

export function listPolicies(signal?: AbortSignal): Promise<Policy[]> {
  return requestAll("GET /api/v1/policies", { signal });
}

export interface StoredPolicy {
  policy: Policy;
  version: string | null;
}

export async function getPolicy(ref: string, signal?: AbortSignal): Promise<StoredPolicy> {
  const { body, headers } = await send("GET /api/v1/policies/{ref}", { path: { ref }, signal });
  return { policy: body, version: headers.get("ETag") };
}

export interface PolicyType extends api.PolicyType {
  parameters: Schemas;
}

export async function listPolicyTypes(signal?: AbortSignal): Promise<PolicyType[]> {
  const types = await requestAll("GET /api/v1/policytypes", { signal });
  return types.map(type => ({ ...type, parameters: schemasOf(type.parameters) }));
}

export type PolicyInput = Body<"POST /api/v1/policies">;

export function createPolicy(input: PolicyInput, key: string): Promise<Policy> {
  return request("POST /api/v1/policies", { body: input, headers: { "Idempotency-Key": key } });
}

export function changePolicy(ref: string, input: PolicyInput, version: string | null): Promise<Policy> {
  const headers: Record<string, string> = version ? { "If-Match": version } : {};
  return request("PUT /api/v1/policies/{ref}", { path: { ref }, body: input, headers });
}

export async function deletePolicy(ref: string): Promise<void> {
  await request("DELETE /api/v1/policies/{ref}", { path: { ref } });
}

/** An execution that runs under a policy, or waits for it. */
export type Permitted = api.PermitExecution;

export type Permits = api.PolicyPermits;

/** Returns who runs under a concurrency policy and who waits; `null` if there is no such policy. */
export function getPermits(ref: string, signal?: AbortSignal): Promise<Permits | null> {
  return orMissing(request("GET /api/v1/policies/{ref}/permits", { path: { ref }, signal }));
}
