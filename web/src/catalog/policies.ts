import { queryOptions, useQuery } from "@tanstack/react-query";
import { every } from "../api/every.ts";
import { getPermits, getPolicy, listPolicies, listPolicyTypes } from "../api/policies.ts";
import { useCan } from "../permissions.ts";

export const policiesQuery = queryOptions({
  queryKey: ["policies"],
  queryFn: ({ signal }) => listPolicies(signal),
});

/** All policies, for pages that need them beside their own content. */
export const usePolicies = () => useQuery({ ...policiesQuery, enabled: useCan("policy_list") === true });

export const policyQuery = (ref: string) =>
  queryOptions({ queryKey: ["policy", ref], queryFn: ({ signal }) => getPolicy(ref, signal) });

export const policyTypesQuery = queryOptions({
  queryKey: ["policy types"],
  queryFn: ({ signal }) => listPolicyTypes(signal),
  staleTime: Number.POSITIVE_INFINITY,
});

/** How often the holders of permits are read while somebody looks at them. */
const PERMITS_INTERVAL = 5000;

export const permitsQuery = (ref: string) =>
  queryOptions({
    queryKey: ["permits", ref],
    queryFn: ({ signal }) => getPermits(ref, signal),
    refetchInterval: every(PERMITS_INTERVAL),
  });
