import { request } from "./request.ts";
import type { Body } from "./routes.ts";

const CHECK = "POST /api/v1/user/may";

export type Check = Body<typeof CHECK>["checks"][number];

/** Checks that the server answers together. */
const MAX_CHECKS = 500;

/** Returns for each check whether the user has the permission. */
export async function checkPermissions(checks: Check[], signal?: AbortSignal): Promise<boolean[]> {
  const { allowed } = await request(CHECK, { body: { checks: checks.slice(0, MAX_CHECKS) }, signal });
  const rest = checks.slice(MAX_CHECKS);
  return rest.length > 0 ? [...allowed, ...(await checkPermissions(rest, signal))] : allowed;
}
