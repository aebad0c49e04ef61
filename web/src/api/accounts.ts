import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type Account = api.UserAccount;
export type PasswordLink = api.PasswordLink;

/** Adds a user, who gets a link to set a password. */
export function inviteUser(name: string): Promise<api.AddedUser> {
  return request("POST /api/v1/users", { body: { name } });
}

export async function removeUser(name: string): Promise<void> {
  await request("DELETE /api/v1/users/{name}", { path: { name } });
}

/** Returns `null` for a name that only has roles. */
export function getAccount(name: string, signal?: AbortSignal): Promise<Account | null> {
  return orMissing(request("GET /api/v1/users/{name}/account", { path: { name }, signal }));
}

export async function setEnabled(name: string, enabled: boolean): Promise<void> {
  await request("PUT /api/v1/users/{name}/account", { path: { name }, body: { enabled } });
}

export function createPasswordLink(name: string): Promise<PasswordLink> {
  return request("POST /api/v1/users/{name}/password_link", { path: { name } });
}

export async function changePassword(current: string, password: string): Promise<void> {
  await request("PUT /api/v1/user/password", { body: { current_password: current, password } });
}

/** Returns the name of the user whose password a link sets. */
export async function checkPasswordLink(token: string): Promise<string> {
  return (await request("POST /auth/v1/password_link/check", { body: { token } })).name;
}

export async function redeemPasswordLink(token: string, password: string): Promise<void> {
  await request("POST /auth/v1/password_link/redeem", { body: { token, password } });
}
