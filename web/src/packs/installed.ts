import type { PackPlan } from "../api/packs.ts";

type Fields = Record<string, unknown>;

/** Returns what an installation says about itself: workflows put it into `output`. */
function outputOf(result: unknown): Fields {
  const fields = (result ?? {}) as Fields;
  const inner = fields.output ?? fields.result ?? fields;
  return typeof inner === "object" && inner !== null ? (inner as Fields) : {};
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.map(String) : [];
}

/** Returns the refs of the packs that were installed, dependencies included. */
export function installedPacks(result: unknown): string[] {
  return textsOf(outputOf(result).packs_list);
}

/** A revision that an installation has replaced. */
export interface ReplacedRevision {
  pack: string;
  revision: string;
  /** Paths of the edited files that were overwritten. */
  edits: string[];
}

export function replacedRevisions(result: unknown): ReplacedRevision[] {
  const { plans = [] } = (result ?? {}) as { plans?: PackPlan[] };
  return plans.flatMap(({ pack, previous_revision: revision, drift, files }) => {
    const changed = new Set(files.map(file => file.path));
    const edits = drift.map(file => file.path).filter(path => changed.has(path));
    return revision && changed.size > 0 ? [{ pack, revision, edits }] : [];
  });
}

/** Returns the warnings, except those about replaced revisions, which the page offers to restore. */
export function installWarnings(result: unknown): string[] {
  const replaced = replacedRevisions(result).filter(({ edits }) => edits.length > 0);
  return textsOf(outputOf(result).warning_list).filter(
    warning => !replaced.some(({ revision }) => warning.endsWith(revision)),
  );
}

/** Returns the heading for an installation from these sources. */
export function titleOf(sources: unknown): string {
  const text = textsOf(sources).join(", ");
  const [, pack, revision] = /^squall:\/\/packs\/([\w-]+)(\/\w+)?$/.exec(text) ?? [];
  return pack ? `${revision ? "Roll back" : "Update"} ${pack}` : `Install ${text || "packs"}`;
}
