import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type RbacPlan = api.RbacPlan;
export type LimitedUser = api.LimitedUser;

/** Returns the state of RBAC, with the effect of turning it on. */
export function getRbacStatus(signal?: AbortSignal): Promise<api.RbacStatus> {
  return request("GET /api/v1/rbac/switch", { signal });
}

export async function enableRbac(allowNodeUser: boolean): Promise<void> {
  await request("PUT /api/v1/rbac/switch", { body: { enabled: true, allow_node_user: allowNodeUser } });
}

export async function assignRole(user: string, role: string): Promise<void> {
  await request("POST /api/v1/rbac/role_assignments", { body: { user, role } });
}

export async function removeAssignment(id: string): Promise<void> {
  await orMissing(request("DELETE /api/v1/rbac/role_assignments/{id}", { path: { id } }));
}

export function getShares(ref: string, signal?: AbortSignal): Promise<api.ActionShares> {
  return request("GET /api/v1/rbac/shares/{ref}", { path: { ref }, signal });
}

export async function share(ref: string, user: string): Promise<void> {
  await request("POST /api/v1/rbac/shares/{ref}", { path: { ref }, body: { user } });
}

export async function unshare(ref: string, name: string): Promise<void> {
  await orMissing(request("DELETE /api/v1/rbac/shares/{ref}/{name}", { path: { ref, name } }));
}
