import { keep, readKept } from "../ui/kept.ts";

const NAME = "preferred pack";

/** Returns the pack that is preselected for new workflows and rules: the one created last in this tab. */
export function preferredPack(): string {
  const pack = readKept(NAME);
  return typeof pack === "string" ? pack : "default";
}

export function setPreferredPack(pack: string | null): void {
  keep(NAME, pack);
}
