import type { Rule } from "../api/rules.ts";
import { isFields } from "../api/values.ts";
import { missing } from "./criteria/criteria.ts";
import { flowControlOf } from "./flow/settings.ts";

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

/** Like `missingIn`, but only for the conditions. */
export function missingInCriteria({ criteria, cancel_when }: Rule): string | null {
  return missing(criteria) ?? missing(cancel_when ?? {});
}

/** Returns what is missing before the rule can be stored, in words; `null` if it is complete. */
export function missingIn(rule: Rule): string | null {
  if (!rule.trigger.type) return "Select a trigger.";
  const criteria = missingInCriteria(rule);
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
export function valuesInFile(rule: Rule): Record<string, unknown> {
  const { enabled, description, trigger, criteria, action, type } = rule;
  return {
    enabled,
    description,
    trigger: { type: trigger.type, parameters: trigger.parameters },
    criteria,
    ...flowControlOf(rule),
    expect: rule.expect,
    action: { ref: action.ref, parameters: action.parameters, pool: action.pool },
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
  if (!isFields(value)) return "A rule must be an object with name, pack, trigger, criteria and action.";
  const { trigger = {}, action = {}, criteria, cancel_when } = value;
  if (!isFields(trigger) || typeof (trigger.type ?? "") !== "string")
    return "“trigger” must be an object with a type.";
  if (!isFields(action) || typeof (action.ref ?? "") !== "string")
    return "“action” must be an object with a ref.";
  return wrongCriteria("criteria", criteria) ?? wrongCriteria("cancel_when", cancel_when);
}

function wrongCriteria(name: string, criteria: unknown): string | null {
  if (!isFields(criteria ?? {})) return `“${name}” must be an object.`;
  const wrong = Object.entries(criteria ?? {}).find(
    ([, criterion]) => !isFields(criterion) || typeof criterion.type !== "string",
  );
  return wrong ? `The condition on ${wrong[0]} must be an object with type and pattern.` : null;
}
