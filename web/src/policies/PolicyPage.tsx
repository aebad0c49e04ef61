import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { deletePolicy, type Policy } from "../api/policies.ts";
import { policyQuery, policyTypesQuery } from "../catalog/policies.ts";
import { RemoveDialog } from "../definitions/RemoveDialog.tsx";
import { uidOf, usePermissions } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { JsonTree } from "../ui/JsonTree.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { describePolicy } from "./describe.ts";
import { namesHosts } from "./hostTargets.ts";
import { PermitList } from "./PermitList.tsx";
import { PolicyForm } from "./PolicyForm.tsx";
import { PolicyTarget } from "./PolicyTarget.tsx";

const route = getRouteApi("/policies/$ref");

/** A policy: who runs under it and who waits, and its form. */
export function PolicyPage(): ReactNode {
  useBackKey("/policies");
  const { ref } = route.useParams();
  const stored = useQuery(policyQuery(ref));
  const uid = uidOf("policy", ref);
  const [canChange, canDelete] =
    usePermissions(["policy_modify", "policy_delete"].map(permission => ({ permission, uid }))) ?? [];
  // Only the form needs them.
  const types = useQuery({ ...policyTypesQuery, enabled: canChange === true });
  const fault = blockingError(stored);
  if (fault) return <Failure error={fault} retry={stored.refetch} />;
  if (!stored.data) return <Skeleton />;
  const { policy, version } = stored.data;
  const type = types.data?.find(type => type.ref === policy.policy_type);
  return (
    <div className="page narrow">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/policies">Policies</Link>
        </nav>
        <h1>{ref}</h1>
        <p>
          <PolicyTarget target={policy.resource_ref} />: {describePolicy(policy)}
          {!policy.enabled && " (disabled)"}
        </p>
      </header>
      {policy.policy_type.startsWith("action.concurrency") && <PermitList policy={ref} />}
      <section aria-label="Settings">
        <h2>Settings</h2>

        {types.error && <Failure error={types.error} retry={types.refetch} />}
        {type ? (
          <PolicyForm key={version} type={type} stored={stored.data} onSaved={() => {}} />
        ) : (
          !types.isLoading && <JsonTree value={policy.parameters} path="parameters" />
        )}
      </section>
      {canDelete && <DeleteButton policy={policy} />}
    </div>
  );
}

function DeleteButton({ policy }: { policy: Policy }): ReactNode {
  const navigate = route.useNavigate();
  const [isOpen, setOpen] = useState(false);

  return (
    <div>
      <button type="button" className="button danger" onClick={() => setOpen(true)}>
        Remove policy
      </button>
      {isOpen && (
        <RemoveDialog
          title={`Remove policy ${policy.ref}?`}
          pack={policy.pack}
          path={policy.metadata_file}
          deleteFromDatabase={() => deletePolicy(policy.ref)}
          onRemoved={() => navigate({ to: "/policies", search: {} })}
          onClose={() => setOpen(false)}
        >{`Executions ${namesHosts(policy.resource_ref) ? "on" : "of"} ${policy.resource_ref} will no longer be subject to this policy.`}</RemoveDialog>
      )}
    </div>
  );
}
