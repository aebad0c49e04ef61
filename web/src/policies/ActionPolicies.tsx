import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { usePolicies } from "../catalog/policies.ts";
import { uidOf, usePermissions } from "../permissions.ts";
import { ListLimit } from "../ui/ListLimit.tsx";
import { covers } from "./covers.ts";
import { describePolicy } from "./describe.ts";

/** The policies on an action, for its page. */
export function ActionPolicies({ action }: { action: string }): ReactNode {
  const canCreate = usePermissions([{ permission: "policy_create", uid: uidOf("policy", action) }])?.[0];
  const policies = usePolicies();
  const own = policies.data?.filter(policy => covers(policy, action)) ?? [];
  if (own.length === 0 && !canCreate) return null;
  return (
    <section aria-label="Policies">
      <h2>Policies</h2>
      <ListLimit list={policies.data} name="policies" />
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
