import { keepPreviousData, queryOptions, useQuery } from "@tanstack/react-query";
import { latestEvent, listTriggerTypes } from "../api/events.ts";
import { every } from "../api/every.ts";
import { getActivity, getRule, listRules, type Rule, tryRule } from "../api/rules.ts";
import { useCan } from "../permissions.ts";
import { useSettled } from "../ui/useSettled.ts";
import { missingInCriteria } from "./draft.ts";

export const rulesQuery = queryOptions({
  queryKey: ["rules"],
  queryFn: ({ signal }) => listRules(signal),
  refetchInterval: every(60_000),
});

/** All rules, for pages that need them beside their own content. */
export const useRules = () => useQuery({ ...rulesQuery, enabled: useCan("rule_list") === true });

export const activityQuery = queryOptions({
  queryKey: ["rules", "activity"],
  queryFn: ({ signal }) => getActivity(signal),
  refetchInterval: every(60_000),
});

export const ruleQuery = (ref: string) =>
  queryOptions({ queryKey: ["rule", ref], queryFn: ({ signal }) => getRule(ref, signal) });

export const triggerTypesQuery = queryOptions({
  queryKey: ["trigger types"],
  queryFn: ({ signal }) => listTriggerTypes(signal),
  staleTime: 60_000,
});

/** The latest event that a rule could have seen, to choose values from. */
export const exampleQuery = ({ trigger }: Rule) =>
  queryOptions({
    queryKey: ["example", trigger.type, trigger.ref],
    queryFn: async ({ signal }) =>
      (trigger.ref && (await latestEvent({ trigger: trigger.ref }, signal))) ||
      latestEvent({ type: trigger.type }, signal),
    enabled: trigger.type !== "",
  });

/**
 * Tries a rule on the latest events while it is edited. For users who may only view it, that is the stored rule.
 * `canChange` is `undefined` until the server has told. `isBehind` is `true` while the trials are those of an earlier
 * version.
 */
export function useTrials(rule: Rule, limit: number, canChange: boolean | undefined) {
  const settled = useSettled(rule);
  const trials = useQuery({
    queryKey: ["trials", settled, limit, canChange],
    queryFn: ({ signal }) => tryRule(canChange ? settled : (settled.ref ?? ""), limit, signal),
    enabled: canChange !== undefined && settled.trigger.type !== "" && missingInCriteria(settled) === null,
    placeholderData: keepPreviousData,
    refetchInterval: every(15_000),
    // Each version of the rule has results of its own.
    gcTime: 10_000,
  });
  return { trials, isBehind: trials.isPlaceholderData || settled !== rule };
}
