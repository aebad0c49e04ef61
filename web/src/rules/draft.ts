import type { Rule } from "../api/rules.ts";
import { missing } from "./criteria/criteria.ts";

/** A rule to begin with. */
export function newRule(pack: string): Rule {
  return {
    name: "",
    pack,
    enabled: true,
    trigger: { type: "", parameters: {} },
    criteria: {},
    action: { ref: "", parameters: {} },
  };
}

/** Returns what is missing before the rule can be stored, in words; `null` if it is complete. */
export function missingIn(rule: Rule): string | null {
  if (!rule.trigger.type) return "Select a trigger.";
  const criteria = missing(rule.criteria);
  if (criteria) return criteria;
  if (!rule.action.ref) return "Select an action.";
  return rule.name.trim() ? null : "Enter a name for the rule.";
}

/** What people write of a rule; the server knows the rest. */
export function writtenPart(rule: Rule): Record<string, unknown> {
  const { id, uid, ref, context, metadata_file, ...written } = rule;
  const { ref: _, ...trigger } = written.trigger;
  const isEmpty = (value: unknown): boolean =>
    value === undefined || value === null || value === "" || (Array.isArray(value) && value.length === 0);
  const { type, ...rest } = { ...written, trigger };
  const entries = Object.entries(type && type.ref !== "standard" ? { ...rest, type } : rest);
  return Object.fromEntries(entries.filter(([name, value]) => name === "name" || !isEmpty(value)));
}

/** Returns what the file of a pack has of a rule besides its name. */
export function valuesInFile({
  enabled,
  description,
  trigger,
  criteria,
  action,
  type,
}: Rule): Record<string, unknown> {
  return {
    enabled,
    description,
    trigger: { type: trigger.type, parameters: trigger.parameters },
    criteria,
    action: { ref: action.ref, parameters: action.parameters },
    type: type && type.ref !== "standard" ? { ref: type.ref } : undefined,
  };
}

/** Returns the rule with another written part. */
export function withWrittenPart(rule: Rule, written: Record<string, unknown>): Rule {
  const { id, uid, ref, context, metadata_file } = rule;
  const known = Object.entries({ id, uid, ref, context, metadata_file });
  const kept = Object.fromEntries(known.filter(([, value]) => value !== undefined));
  const shape = { ...newRule(rule.pack), enabled: false, ...written } as Rule;
  return { ...shape, criteria: shape.criteria ?? {}, ...kept };
}

/** Returns why a value that somebody wrote is no rule; `null` if it is one. */
export function wrongShape(value: unknown): string | null {
  const isObject = (part: unknown): part is Record<string, unknown> =>
    typeof part === "object" && part !== null && !Array.isArray(part);
  if (!isObject(value)) return "A rule must be an object with name, pack, trigger, criteria and action.";
  const { trigger = {}, action = {}, criteria } = value;
  if (!isObject(trigger) || typeof (trigger.type ?? "") !== "string")
    return "“trigger” must be an object with a type.";
  if (!isObject(action) || typeof (action.ref ?? "") !== "string")
    return "“action” must be an object with a ref.";
  if (!isObject(criteria ?? {})) return "“criteria” must be an object.";
  const wrong = Object.entries(criteria ?? {}).find(
    ([, criterion]) => !isObject(criterion) || typeof criterion.type !== "string",
  );
  return wrong ? `The condition on ${wrong[0]} must be an object with type and pattern.` : null;
}
