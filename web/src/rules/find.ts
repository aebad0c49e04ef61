import type { RuleSummary } from "../api/rules.ts";
import { hasWords } from "../ui/words.ts";

/** Returns the rules that have all the words in their names, triggers, actions or descriptions. */
export function findRules(rules: RuleSummary[], text: string): RuleSummary[] {
  return rules.filter(({ ref, description, trigger, action }) =>
    hasWords(text, [ref, trigger?.type, action.ref, description]),
  );
}

/** Returns the rules by pack or by trigger, in the order of these. */
export function groupRules(rules: RuleSummary[], by: "pack" | "trigger"): [string, RuleSummary[]][] {
  const groups = new Map<string, RuleSummary[]>();
  for (const rule of rules) {
    const name = by === "pack" ? rule.pack : (rule.trigger?.type ?? "");
    groups.set(name, [...(groups.get(name) ?? []), rule]);
  }
  return [...groups].sort(([a], [b]) => a.localeCompare(b));
}
