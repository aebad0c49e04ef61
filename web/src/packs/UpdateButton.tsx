import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { updateOf } from "../api/packs.ts";
import { revisionsQuery } from "../catalog/packs.ts";
import { useCanForPack } from "../permissions.ts";
import { PlanButton } from "./PlanButton.tsx";

/** Updates a pack from its source, if it has one that the node can fetch again. */
export function UpdateButton({ pack }: { pack: string }): ReactNode {
  const canInstall = useCanForPack("pack_install", pack) === true;
  const { data } = useQuery({ ...revisionsQuery(pack), enabled: canInstall });
  const current = data?.find(revision => !revision.replaced_at);
  return (
    canInstall &&
    current?.can_update && <PlanButton action="Update" pack={pack} installation={updateOf(pack)} />
  );
}
