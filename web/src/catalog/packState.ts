import type { PackState } from "../api/packs.ts";
import type { Group } from "../api/status.ts";

/** Whether the nodes have a pack, in words. */
export const PACK_STATES: Record<PackState, [Group, string]> = {
  ready: ["done", "Ready"],
  behind: ["active", "Deploying"],
  failed: ["failed", "Failed"],
};

/** The only pack whose files and actions the server never changes. */
export const READ_ONLY_PACK = "core";

/** Packs that can't be removed or replaced. */
export const SYSTEM_PACKS: ReadonlySet<string> = new Set(["core", "packs", "linux", "chatops"]);

/** Packs whose actions come with Squall. */
export const BUNDLED_PACKS: ReadonlySet<string> = new Set([...SYSTEM_PACKS, "debug", "demo", "examples"]);
