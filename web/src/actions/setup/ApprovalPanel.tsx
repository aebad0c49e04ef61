import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { Action } from "../../api/actions.ts";
import { deletePolicy, getPolicy, type Policy } from "../../api/policies.ts";
import { RemoveDialog } from "../../definitions/RemoveDialog.tsx";
import { uidOf, usePermissions } from "../../permissions.ts";
import { describePolicy } from "../../policies/describe.ts";
import { blockingError } from "../../ui/blockingError.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { ApprovalForm } from "./ApprovalForm.tsx";
import { useApproverWarnings } from "./Approvers.tsx";
import { settingsOf } from "./approval.ts";
import { FOR_EDITING, useApprovalPolicy, useSchedules } from "./queries.ts";

/** The approval policy of an action, and its form. */
export function ApprovalPanel({ action }: { action: Action }): ReactNode {
  const { query, policy } = useApprovalPolicy(action.ref);
  const [isEditing, setEditing] = useState(false);
  const [status, setStatus] = useState("");
  const error = blockingError(query);
  if (error) return <Failure error={error} retry={query.refetch} />;
  if (query.isLoading) return <Skeleton />;
  const onSaved = (): void => {
    setEditing(false);
    setStatus(
      isEditing
        ? "Saved. Runs that are already waiting keep their approvers. To use the new ones, cancel those runs and start them again."
        : "Approval is now required.",
    );
  };
  if (!policy && status) return <p role="status">{status}</p>;
  return (
    <>
      {status && !isEditing && <p role="status">{status}</p>}
      <Effects action={action.ref} />
      {!policy && <ApprovalForm action={action} onSaved={onSaved} />}
      {policy && isEditing && (
        <EditApproval
          action={action}
          policy={policy.ref}
          onSaved={onSaved}
          onCancel={() => setEditing(false)}
        />
      )}
      {policy && !isEditing && (
        <Existing
          policy={policy}
          onEdit={() => setEditing(true)}
          onRemoved={() => setStatus("Approval is no longer required.")}
        />
      )}
    </>
  );
}

function Effects({ action }: { action: string }): ReactNode {
  const { exempt } = settingsOf(useApprovalPolicy(action).policy?.parameters ?? {});
  const jobs = useSchedules(action).data?.filter(job => job.next_time && !exempt.includes(job.ref)) ?? [];
  return (
    <>
      <p>
        Every run waits under Approvals until someone approves it, whether a person, a schedule or a workflow
        starts it. To tell approvers, add a route with Notify.
      </p>
      {exempt.length > 0 && <p>Exempt schedules: {exempt.join(", ")}</p>}
      {jobs.length > 0 && (
        <p className="callout">
          <b>Scheduled runs need approval too.</b> This action runs{" "}
          {jobs.length === 1 ? jobs[0]?.schedule : `on ${jobs.length} schedules`}. A run that nobody approves
          in time fails. While it waits, a schedule that skips overlapping runs starts no others.
        </p>
      )}
    </>
  );
}

function Existing({
  policy,
  onEdit,
  onRemoved,
}: {
  policy: Policy;
  onEdit: () => void;
  onRemoved: () => void;
}): ReactNode {
  const [isRemoving, setRemoving] = useState(false);
  const warnings = useApproverWarnings(policy.resource_ref, settingsOf(policy.parameters).users);
  const uid = uidOf("policy", policy.ref);
  const [canChange, canDelete] =
    usePermissions(["policy_modify", "policy_delete"].map(permission => ({ permission, uid }))) ?? [];
  return (
    <div className="existing">
      <div>
        <p>
          <Link to="/policies/$ref" params={{ ref: policy.ref }}>
            {policy.ref}
          </Link>
        </p>
        <p>
          {policy.enabled
            ? describePolicy(policy)
            : "Disabled: runs start without approval. Edit and save it to enable it."}
        </p>
        {warnings.length > 0 && (
          <p className="callout" role="status">
            {warnings.join(" ")}
          </p>
        )}
      </div>
      {canChange && (
        <button type="button" className="button" onClick={onEdit}>
          Edit
        </button>
      )}
      {canDelete && (
        <button type="button" className="button" onClick={() => setRemoving(true)}>
          Remove
        </button>
      )}
      {isRemoving && (
        <RemoveDialog
          title="Stop requiring approval?"
          pack={policy.pack}
          path={policy.metadata_file}
          deleteFromDatabase={() => deletePolicy(policy.ref)}
          onRemoved={onRemoved}
          onClose={() => setRemoving(false)}
        >
          New runs will start without approval. Runs that are already waiting still need theirs.
        </RemoveDialog>
      )}
    </div>
  );
}

function EditApproval({
  policy,
  ...form
}: {
  policy: string;
  action: Action;
  onSaved: () => void;
  onCancel: () => void;
}): ReactNode {
  const { data, error, refetch } = useQuery({
    queryKey: ["edited policy", policy],
    queryFn: ({ signal }) => getPolicy(policy, signal),
    ...FOR_EDITING,
  });
  if (!data) return error ? <Failure error={error} retry={refetch} /> : <Skeleton />;
  return <ApprovalForm {...form} stored={data} />;
}
