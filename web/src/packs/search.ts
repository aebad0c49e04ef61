/** Parts of a pack's page. */
export const VIEWS = {
  contents: "Contents",
  config: "Configuration",
  files: "Files",
  revisions: "History",
};

export type PackView = keyof typeof VIEWS;

/** What a pack's page shows, as in its address. */
export interface PackSearch {
  show?: PackView;
  /** The open file, or the revision that is compared. */
  file?: string;
  revision?: string;
}

export function parsePackSearch({ show, file, revision }: Record<string, unknown>): PackSearch {
  return {
    ...(typeof show === "string" && show in VIEWS ? { show: show as PackView } : {}),
    ...(file ? { file: String(file) } : {}),
    ...(revision ? { revision: String(revision) } : {}),
  };
}

/** What the list of packs shows, as in its address. */
export interface PacksSearch {
  q?: string;
  show?: "available";
}

export function parsePacksSearch({ q, show }: Record<string, unknown>): PacksSearch {
  return { ...(q ? { q: String(q) } : {}), ...(show === "available" ? { show } : {}) };
}
