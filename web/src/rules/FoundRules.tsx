import { useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { enableRule, type RuleSummary } from "../api/rules.ts";
import { ManyDialog } from "../ui/ManyDialog.tsx";

/** Switches all rules that a search has found on or off. */
export function FoundRules({ rules }: { rules: RuleSummary[] }): ReactNode {
  const client = useQueryClient();
  /** The state that the rules are to have; `null` while nobody asks. */
  const [wanted, setWanted] = useState<boolean | null>(null);
  const close = (): void => {
    setWanted(null);
    void client.invalidateQueries({ queryKey: ["rules"] });
  };
  const others = (isOn: boolean): RuleSummary[] => rules.filter(rule => rule.enabled !== isOn);
  const button = (isOn: boolean, name: string): ReactNode =>
    others(isOn).length > 0 && (
      <button type="button" className="button" onClick={() => setWanted(isOn)}>
        {name} {others(isOn).length}
      </button>
    );
  return (
    <div className="buttons">
      {button(false, "Disable")}
      {button(true, "Enable")}
      {wanted !== null && (
        <ManyDialog
          name={wanted ? "Enable" : "Disable"}
          kind={["rule", "rules"]}
          items={others(wanted)}
          change={({ ref }) => enableRule(ref, wanted)}
          nameOf={({ ref }) => ref}
          onClose={close}
        />
      )}
    </div>
  );
}
