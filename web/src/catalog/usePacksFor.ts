import { useQuery } from "@tanstack/react-query";
import { useCan, usePermissions } from "../permissions.ts";
import { useActions } from "./actions.ts";
import { READ_ONLY_PACK } from "./packState.ts";
import { packSetupsQuery } from "./packs.ts";

/** Returns the packs in which the user may make actions, policies or rules; none until the server has told. */
export function usePacksFor(kind: "action" | "policy" | "rule"): string[] {
  const { data: actions = [] } = useActions();
  // A new pack has no actions yet.
  const { data: installed } = useQuery({ ...packSetupsQuery, enabled: useCan("pack_list") === true });
  const packs = [
    ...new Set(["default", ...(installed?.keys() ?? []), ...actions.map(action => action.pack)]),
  ].sort();
  const allowed = usePermissions(
    packs.map(pack => ({ permission: `${kind}_create`, uid: `${kind}:${pack}:new` })),
  );
  return packs.filter((pack, index) => allowed?.[index] && (kind !== "action" || pack !== READ_ONLY_PACK));
}
