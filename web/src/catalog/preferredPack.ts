import { keep, readKept } from "../ui/kept.ts";

const NAME = "preferred pack";
/** The pack that is created for the first script or workflow. */
export const FIRST_PACK = "scripts";

/** Returns the pack that is preselected for new workflows and rules: the one created last in this tab. */
export function preferredPack(): string {
  const pack = readKept(NAME);
  return typeof pack === "string" ? pack : "default";
}

export function setPreferredPack(pack: string | null): void {
  keep(NAME, pack);
}
