import type { Action } from "../../api/actions.ts";
import { SYSTEM_PACKS } from "../../catalog/packState.ts";
import { usePacksFor } from "../../catalog/usePacksFor.ts";
import { uidOf, usePermissions } from "../../permissions.ts";

/** Returns the packs that can hold a new rule or policy for an action, the best one first. */
export function usePackChoice(kind: "rule" | "policy", action: Action): [string, ...string[]] {
  const [canUseOwn = true] =
    usePermissions([{ permission: `${kind}_create`, uid: uidOf(kind, action.ref) }]) ?? [];
  const best = canUseOwn && !SYSTEM_PACKS.has(action.pack) ? action.pack : "default";
  return [best, ...usePacksFor(kind).filter(pack => pack !== best && !SYSTEM_PACKS.has(pack))];
}
