import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import type { Check } from "./permissions.ts";
import { request, send } from "./request.ts";
import type { Query } from "./routes.ts";

/** A user in the list. */
export type ListedUser = api.User;

/** Returns all users. */
export function listUsers(signal?: AbortSignal): Promise<ListedUser[]> {
  return request("GET /api/v1/users", { signal });
}

/** Returns `true` if roles decide what users may do; otherwise everybody may do everything. */
export async function hasRoles(signal?: AbortSignal): Promise<boolean> {
  return (await request("GET /api/v1/user", { signal })).rbac.enabled;
}

/** A role of a user, and where it comes from. */
export type Assignment = api.RoleAssignment;

export function listAssignments(
  filter: Query<"GET /api/v1/rbac/role_assignments">,
  signal?: AbortSignal,
): Promise<Assignment[]> {
  return request("GET /api/v1/rbac/role_assignments", { query: filter, signal });
}

/** Permissions on one resource, or without a uid global ones. */
export type Grant = api.PermissionGrant;

export type Role = api.Role;

export function listRoles(signal?: AbortSignal): Promise<Role[]> {
  return request("GET /api/v1/rbac/roles", { signal });
}

/** Returns for each kind of resource its permissions, with what they allow in words. */
export function listPermissions(signal?: AbortSignal): Promise<api.PermissionTypesByResource> {
  return request("GET /api/v1/rbac/permission_types", { signal });
}

export type Decision = api.PermissionDecision;

/** Returns for each check whether a user has the permission, and by which role. */
export function checkUser(user: string, checks: Check[], signal?: AbortSignal): Promise<Decision[]> {
  return request("POST /api/v1/users/{name}/may", { path: { name: user }, body: { checks }, signal });
}

/** A browser or a program in which a user is signed in. */
export type UserSession = api.UserSession;

/** Returns a user's sessions; `null` if there is no such user. */
export function listSessions(user: string, signal?: AbortSignal): Promise<UserSession[] | null> {
  return orMissing(request("GET /api/v1/users/{name}/sessions", { path: { name: user }, signal }));
}

export async function endSession(user: string, id: string): Promise<void> {
  await request("DELETE /api/v1/users/{name}/sessions/{id}", { path: { name: user, id } });
}

export async function endAllSessions(user: string): Promise<void> {
  await request("DELETE /auth/v1/users/{name}/tokens", { path: { name: user } });
}

/** Roles, assignments, mappings of groups and users, as definition files have them. */
export type Definitions = api.RbacDefinitions;

export interface StoredDefinitions {
  definitions: Definitions;
  version: string | null;
}

/** Returns what applies. */
export async function getDefinitions(signal?: AbortSignal): Promise<StoredDefinitions> {
  const answer = await send("GET /api/v1/rbac/definitions", { signal });
  return { definitions: answer.body, version: answer.headers.get("ETag") };
}

export type DefinitionsCheck = api.RbacPreview;

/** Says what definitions would change. An error says what is wrong with them. */
export function checkDefinitions(definitions: unknown, signal?: AbortSignal): Promise<DefinitionsCheck> {
  return request("POST /api/v1/rbac/definitions/check", { written: definitions, signal });
}

/** Applies definitions, if those that were read still apply. */
export async function applyDefinitions(definitions: unknown, version: string | null): Promise<void> {
  const headers: Record<string, string> = version ? { "If-Match": version } : {};
  await request("PUT /api/v1/rbac/definitions", { written: definitions, headers });
}
