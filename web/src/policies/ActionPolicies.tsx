import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { describePolicy } from "./describe.ts";
import { usePolicies } from "./queries.ts";

/** The policies on an action, for its page. */
export function ActionPolicies({ action }: { action: string }): ReactNode {
  const canCreate = useCan("policy_create");
  const policies = usePolicies();
  const own = policies.data?.filter(policy => policy.resource_ref === action) ?? [];
  if (own.length === 0 && !canCreate) return null;
  return (
    <section aria-label="Policies">
      <h2>Policies</h2>
      {own.map(policy => (
        <p key={policy.ref}>
          <Link to="/policies/$ref" params={{ ref: policy.ref }}>
            {policy.name}
          </Link>
          : {describePolicy(policy)}
          {!policy.enabled && " (disabled)"}
        </p>
      ))}
      {canCreate && (
        <Link to="/policies/new" search={{ action }}>
          Add a policy
        </Link>
      )}
    </section>
  );
}
