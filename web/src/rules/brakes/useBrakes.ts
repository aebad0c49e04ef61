import { useQuery } from "@tanstack/react-query";
import { type Brakes, getBrakes } from "../../api/brakes.ts";
import { every } from "../../api/every.ts";
import type { Rule } from "../../api/rules.ts";
import { useCan } from "../../permissions.ts";

export const BRAKES_KEY = ["rules", "brakes"];

export type RuleName = Pick<Rule, "ref" | "pack">;

/** All mutes and suspensions. They are also polled, because the stream doesn't announce that a mute has expired. */
export function useBrakes() {
  return useQuery({
    queryKey: BRAKES_KEY,
    queryFn: ({ signal }) => getBrakes(signal),
    refetchInterval: every(15_000),
    enabled: useCan("rule_list") === true,
  });
}

/** Returns those that apply to any of the rules. */
export function brakesOf({ mutes, suspensions }: Brakes, ...rules: RuleName[]): Brakes {
  return {
    mutes: mutes.filter(mute =>
      rules.some(({ ref, pack }) => (mute.rule ?? ref) === ref && (mute.pack ?? pack) === pack),
    ),
    suspensions: suspensions.filter(suspension => rules.some(({ ref }) => suspension.rule === ref)),
  };
}

/** Returns the label of a rule with these brakes; empty if there are none. */
export function labelOf({ mutes, suspensions }: Brakes): string {
  if (suspensions.length > 0) return "Suspended";
  if (mutes.length === 0) return "";
  return mutes.every(mute => mute.key) ? "Partly muted" : "Muted";
}
