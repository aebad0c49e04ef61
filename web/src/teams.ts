import type { User } from "./api/session.ts";

/** A membership appears among a user's roles as `team:NAME:LEVEL`. */
const MEMBERSHIP = /^team:([^:]+):(maintainer|operator|viewer)$/;

export const isMembership = (role: string): boolean => MEMBERSHIP.test(role);

/** A share appears as `shared:PACK.ACTION`. */
const SHARE = /^shared:(.+)$/;

export const isShare = (role: string): boolean => SHARE.test(role);

/** Returns `false` for users with only shares or no role, to whom the server may not describe the installation. */
export const hasMoreThanShares = ({ isAdmin, roles }: User): boolean => isAdmin || !roles.every(isShare);

/** Returns a role's name, or a membership or share in words. */
export const describeRole = (role: string): string =>
  role.replace(MEMBERSHIP, "$2 of $1").replace(SHARE, "shared action $1");

export function maintainedTeams({ roles }: User): string[] {
  return roles.flatMap(role => (role.endsWith(":maintainer") && MEMBERSHIP.exec(role)?.[1]) || []);
}

export function isOnlyOperator({ isAdmin, roles }: User): boolean {
  return !isAdmin && roles.length > 0 && roles.every(role => MEMBERSHIP.exec(role)?.[2] === "operator");
}

/** Returns `false` if none of the user's roles can set a system key. A custom role may grant single keys. */
export function maySetSystemKeys({ isAdmin, roles }: User): boolean {
  return (
    isAdmin ||
    roles.some(role =>
      isMembership(role) ? role.endsWith(":maintainer") : role !== "observer" && !isShare(role),
    )
  );
}
