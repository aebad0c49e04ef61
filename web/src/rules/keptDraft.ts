import { namedParameters } from "../api/raw.ts";
import type { Rule, Version } from "../api/rules.ts";
import type { Field } from "../form/fields.ts";
import { MASK } from "../ui/commands.ts";
import { keep, readKept } from "../ui/kept.ts";

/** A rule that is being edited, with the version that the changes began with. */
export interface Draft {
  rule: Rule;
  base: Version;
}

const nameOf = (ref: string | undefined): string => `rule ${ref ?? "new"}`;

/** Returns the rule without the secrets that were typed. Those that it had before stay, as they are masked. */
function withoutSecrets({ rule, base }: Draft, fields: Field[]): Rule {
  // The mask of all parameters.
  if (typeof rule.action.parameters === "string") return rule;
  const secrets = new Set(fields.filter(field => field.kind === "secret").map(field => field.name));
  const before = namedParameters(base.rule.action.parameters);
  const parameters = Object.entries(rule.action.parameters ?? {}).flatMap(([name, value]) => {
    if (!secrets.has(name) || value === MASK) return [[name, value]];
    return before[name] === MASK ? [[name, MASK]] : [];
  });
  return { ...rule, action: { ...rule.action, parameters: Object.fromEntries(parameters) } };
}

/** Keeps a draft until the tab is closed, so that it survives a reload. `fields` are those of its action. */
export function keepDraft(draft: Draft, fields: Field[]): void {
  keep(nameOf(draft.base.rule.ref), { ...draft, rule: withoutSecrets(draft, fields) });
}

export function keptDraft(ref: string | undefined): Draft | null {
  return readKept(nameOf(ref)) as Draft | null;
}

export function forgetDraft(ref: string | undefined): void {
  keep(nameOf(ref), null);
}
