/** The keys of a workflow that name its cleanup tasks, in the order in which these run. */
export const CLEANUP_SECTIONS = ["on_failure", "finally"] as const;

export type CleanupSection = (typeof CLEANUP_SECTIONS)[number];

export const CLEANUP_LABELS: Record<CleanupSection, string> = {
  on_failure: "On failure",
  finally: "Finally",
};
