import type { Enforcement } from "../api/events.ts";

const WORDS: Record<Enforcement["status"], string> = {
  succeeded: "Fired",
  failed: "Failed",
  suppressed: "Suppressed",
  deferred: "Deferred",
};

/** Returns what a rule has decided, such as `Suppressed 3 items`. */
export function decisionOf({ status, count }: Pick<Enforcement, "status" | "count">): string {
  const word = WORDS[status] ?? status;
  return count ? `${word} ${count} items` : word;
}
