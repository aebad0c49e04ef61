import { toCanonicalJson } from "../api/json.ts";
import type { Rule } from "../api/rules.ts";
import { isFields } from "../api/values.ts";

export interface Merged {
  rule: Rule;
  /** Fields that both have changed; the merged rule has one's own values. */
  conflicts: string[];
}

export function isSame(a: unknown, b: unknown): boolean {
  return toCanonicalJson(a) === toCanonicalJson(b);
}

/** Puts one's own changes of a rule and those of somebody else together. `base` is what both began with. */
export function mergeRules(base: Rule, own: Rule, others: Rule): Merged {
  const conflicts: string[] = [];
  const merge = (base: unknown, own: unknown, others: unknown, path: string): unknown => {
    if (isSame(own, base) || isSame(own, others)) return others;
    if (isSame(others, base)) return own;
    if (!isFields(own) || !isFields(others)) {
      conflicts.push(path);
      return own;
    }
    const before = isFields(base) ? base : {};
    const names = new Set([...Object.keys(others), ...Object.keys(own)]);
    const fields = [...names].map(name => {
      const below = path ? `${path}.${name}` : name;
      return [name, merge(before[name], own[name], others[name], below)] as const;
    });
    return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
  };
  return { rule: merge(base, own, others, "") as Rule, conflicts };
}
