/** How the editor shows a rule. */
type Form = "form" | "yaml";

/** What the page of a rule has in its address. */
export interface RuleSearch {
  as?: Form;
}

export function parseRuleSearch({ as }: Record<string, unknown>): RuleSearch {
  return as === "form" || as === "yaml" ? { as } : {};
}

/** What the page of a new rule has in its address. */
export interface NewRuleSearch extends RuleSearch {
  /** Ref of the trigger to begin with. */
  trigger?: string;
  /** Ref of a trigger type, instead of a trigger. */
  type?: string;
}

export function parseNewRuleSearch(search: Record<string, unknown>): NewRuleSearch {
  const given = ["trigger", "type"].filter(name => search[name]);
  return {
    ...parseRuleSearch(search),
    ...Object.fromEntries(given.map(name => [name, String(search[name])])),
  };
}

/** What the list of rules has in its address. */
export interface RulesSearch {
  q?: string;
  /** Groups by trigger instead of pack. */
  by?: "trigger";
}

export function parseRulesSearch({ q, by }: Record<string, unknown>): RulesSearch {
  return { ...(q ? { q: String(q) } : {}), ...(by === "trigger" ? { by } : {}) };
}
