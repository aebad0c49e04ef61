import type { ReactNode } from "react";
import type { Rule } from "../api/rules.ts";
import { usePacksFor } from "../catalog/usePacksFor.ts";

/** Name, pack and description, and whether the rule is on. */
export function Names({
  rule,
  onChange,
}: {
  rule: Rule;
  onChange: (changed: Partial<Rule>) => void;
}): ReactNode {
  const packs = usePacksFor("rule");
  const isBackstop = rule.type?.ref === "backstop";
  return (
    <section className="names" aria-label="Rule details">
      <label>
        Name
        <input
          className="input"
          name="name"
          value={rule.name}
          spellCheck={false}
          onChange={event => onChange({ name: event.target.value.trim() })}
        />
      </label>
      <label>
        Pack
        <select
          className="input"
          value={rule.pack}
          onChange={event => onChange({ pack: event.target.value })}
        >
          {!packs.includes(rule.pack) && <option>{rule.pack}</option>}
          {packs.map(pack => (
            <option key={pack}>{pack}</option>
          ))}
        </select>
      </label>
      <label className="wide">
        Description
        <input
          className="input"
          value={rule.description ?? ""}
          onChange={event => onChange({ description: event.target.value })}
        />
      </label>
      <label className="check">
        <input
          type="checkbox"
          checked={rule.enabled}
          onChange={event => onChange({ enabled: event.target.checked })}
        />
        Enabled
      </label>
      <label className="check">
        <input
          type="checkbox"
          checked={isBackstop}
          onChange={event =>
            onChange({ type: { ref: event.target.checked ? "backstop" : "standard", parameters: {} } })
          }
        />
        Only if no other rule matches
      </label>
    </section>
  );
}
