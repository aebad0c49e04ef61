import { useQuery } from "@tanstack/react-query";
import { lazy, type ReactNode, Suspense, useSyncExternalStore } from "react";
import { isScript } from "../actions/EditScriptLink.tsx";
import { actionsQuery } from "../catalog/actions.ts";
import { BUNDLED_PACKS } from "../catalog/packState.ts";
import { packSetupsQuery } from "../catalog/packs.ts";
import { preference } from "../preference.ts";

const FirstSteps = lazy(async () => ({ default: (await import("./FirstSteps.tsx")).FirstSteps }));

/** An installation with more actions or packs of its own is no longer new. */
const MAX_OWN = 3;

const display = preference("first-steps", "shown", value => value === "shown" || value === "hidden");

/** Shows an administrator the first steps while the installation has no more than a few scripts. */
export function GetStarted(): ReactNode {
  const isWanted = useSyncExternalStore(display.subscribe, display.get) === "shown";
  const packs = useQuery({ ...packSetupsQuery, enabled: isWanted }).data;
  const isOwn = (pack: string): boolean => !BUNDLED_PACKS.has(pack);
  const enabled = isWanted && packs !== undefined && [...packs.keys()].filter(isOwn).length <= MAX_OWN;
  const actions = useQuery({ ...actionsQuery, enabled }).data?.filter(action => isOwn(action.pack));
  if (!enabled || !actions || actions.length > MAX_OWN || !actions.every(isScript)) return null;
  return (
    <Suspense>
      <FirstSteps action={actions[0]?.ref} onHide={() => display.set("hidden")} />
    </Suspense>
  );
}
