import { useQuery } from "@tanstack/react-query";
import { usePolicies } from "../../catalog/policies.ts";
import { useCan } from "../../permissions.ts";
import { schedulesQuery } from "../../schedules/queries.ts";

export const APPROVAL = "action.approval";

/** Options for what a form begins with: it is read when the form opens, and doesn't change by itself. */
export const FOR_EDITING = { gcTime: 0, staleTime: Number.POSITIVE_INFINITY };

export const useSchedules = (action: string) =>
  useQuery({ ...schedulesQuery(action), enabled: useCan("rule_list") === true });

/** Finds the approval policy of an action, which can have only one. */
export function useApprovalPolicy(action: string) {
  const query = usePolicies();
  return {
    query,
    policy: query.data?.find(policy => policy.resource_ref === action && policy.policy_type === APPROVAL),
  };
}
