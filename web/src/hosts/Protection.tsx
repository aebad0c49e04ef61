import { useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { HostDetails } from "../api/hosts.ts";
import { policiesQuery, policyQuery, policyTypesQuery } from "../catalog/policies.ts";
import { describePolicy } from "../policies/describe.ts";
import { protectsHosts } from "../policies/hostTargets.ts";
import { PolicyForm } from "../policies/PolicyForm.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";

const NEW = { "action.approval": "Require approval", "action.window": "Add a window" };

interface Editing {
  type: string;
  /** Absent for a new policy. */
  ref?: string;
}

/** The policies that protect groups and hosts, for administrators. */
export function ProtectedGroups(): ReactNode {
  const { data, error, refetch } = useQuery(policiesQuery);
  const [editing, setEditing] = useState<Editing>();
  if (!data) return error && <Failure error={error} retry={refetch} />;
  const policies = data.filter(protectsHosts);
  return (
    <section className="host-protection" aria-label="Protection">
      <h2>Protection</h2>
      {policies.length === 0 && (
        <p>No group is protected. A policy on a group applies to every action that reaches its hosts.</p>
      )}
      {policies.map(policy => (
        <p key={policy.ref}>
          <code>{policy.resource_ref}</code>
          <span>
            {describePolicy(policy)}
            {!policy.enabled && <b> (disabled)</b>}
          </span>
          <Link to="/policies/$ref" params={{ ref: policy.ref }}>
            {policy.ref}
          </Link>
          <button
            type="button"
            className="button"
            aria-label={`Edit ${policy.ref}`}
            onClick={() => setEditing({ type: policy.policy_type, ref: policy.ref })}
          >
            Edit
          </button>
        </p>
      ))}
      {editing ? (
        <Editor key={editing.ref ?? editing.type} editing={editing} onClose={() => setEditing(undefined)} />
      ) : (
        <div className="buttons">
          {Object.entries(NEW).map(([type, label]) => (
            <button key={type} type="button" className="button" onClick={() => setEditing({ type })}>
              {label}
            </button>
          ))}
        </div>
      )}
    </section>
  );
}

function Editor({ editing, onClose }: { editing: Editing; onClose: () => void }): ReactNode {
  const client = useQueryClient();
  const types = useQuery(policyTypesQuery);
  const stored = useQuery({ ...policyQuery(editing.ref ?? ""), enabled: editing.ref !== undefined });
  const failed = [types, stored].find(query => query.error);
  if (failed?.error) return <Failure error={failed.error} retry={() => void failed.refetch()} />;
  const type = types.data?.find(type => type.ref === editing.type);
  if (!type || (editing.ref && !stored.data)) return <Skeleton />;
  return (
    <div className="host-card">
      <h3>{editing.ref ?? type.description}</h3>
      <PolicyForm
        key={stored.data?.version}
        type={type}
        {...(stored.data && { stored: stored.data })}
        isForHosts
        onSaved={() => {
          void client.invalidateQueries({ queryKey: ["hosts"] });
          onClose();
        }}
        onCancel={onClose}
      />
    </div>
  );
}

/** The policies that protect one host. */
export function HostProtection({ host }: { host: HostDetails }): ReactNode {
  if (!host.protection?.length) return null;
  return (
    <section aria-label="Protection">
      <h2>Protection</h2>
      <ul>
        {host.protection.map(({ policy, through, description }) => (
          <li key={policy}>
            {description} <span className="quiet-text">{`Policy ${policy}, through ${through}`}</span>
          </li>
        ))}
      </ul>
    </section>
  );
}
