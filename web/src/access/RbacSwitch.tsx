import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { enableRbac, getRbacStatus, type LimitedUser, type RbacPlan } from "../api/rbac.ts";
import { describeRole } from "../teams.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { hasRolesQuery } from "./queries.ts";
import "./rbac.css";

/** Warns that everybody may do everything, and offers to change that. Shows nothing if RBAC was on already. */
export function RbacOffer(): ReactNode {
  const { data: hasRoles } = useQuery(hasRolesQuery);
  const [step, setStep] = useState<"offer" | "preview" | "done">("offer");
  if (step === "done") return <p role="status">Roles are on. Users can do only what you allow them.</p>;
  if (hasRoles !== false) return null;
  return (
    <section className="without-roles" aria-label="RBAC is disabled">
      <p>
        <b>RBAC is disabled:</b> every user can do everything, including running any command and reading
        secrets.
      </p>
      <button type="button" className="button" onClick={() => setStep("preview")}>
        Turn on roles…
      </button>
      {step === "preview" && <Preview onDone={() => setStep("done")} onClose={() => setStep("offer")} />}
    </section>
  );
}

function Preview({ onDone, onClose }: { onDone: () => void; onClose: () => void }): ReactNode {
  const client = useQueryClient();
  const status = useQuery({
    queryKey: ["rbac status"],
    queryFn: ({ signal }) => getRbacStatus(signal),
    gcTime: 0,
  });
  const [allowsNodeUser, setAllowsNodeUser] = useState(false);
  const enabling = useMutation({
    mutationFn: () => enableRbac(allowsNodeUser),
    onSuccess: onDone,
    onSettled: () => void client.invalidateQueries(),
  });
  const plan = status.data?.plan;
  const exposed = plan?.nodes_without_action_user ?? [];
  const isReady = plan?.obstacles.length === 0 && (exposed.length === 0 || allowsNodeUser);
  return (
    <Dialog title="Turn on roles" onClose={onClose}>
      {status.isPending && <Skeleton />}
      {status.error && <Failure error={status.error} retry={status.refetch} />}
      {status.data?.enabled && <p>Roles are already on.</p>}
      {plan && <Effects plan={plan} />}
      {exposed.length > 0 && (
        <div className="without-roles">
          <p>
            On {exposed.join(", ")}, actions run as the node's own user, so anyone who can write an action can
            read the node's secrets. To prevent that, run the node as root with a system user.
          </p>
          <label>
            <input
              type="checkbox"
              checked={allowsNodeUser}
              onChange={event => setAllowsNodeUser(event.target.checked)}
            />
            Let actions run as the node's own user
          </label>
        </div>
      )}
      {enabling.error && <p role="alert">{enabling.error.message}</p>}
      <footer>
        <button type="button" className="button" onClick={onClose}>
          Cancel
        </button>
        <button
          type="button"
          className="button primary"
          disabled={!isReady || enabling.isPending}
          onClick={() => enabling.mutate()}
        >
          Turn on roles
        </button>
      </footer>
    </Dialog>
  );
}

function Effects({ plan }: { plan: RbacPlan }): ReactNode {
  return (
    <div className="rbac-panel">
      {plan.obstacles.map(obstacle => (
        <p key={obstacle} role="alert">
          {obstacle}
        </p>
      ))}
      <p>This applies to all nodes, without a restart. Only their configuration can turn roles off again.</p>
      <section aria-label="Keep full access">
        <h2>Keep full access</h2>
        <ul>
          {plan.administrators.map(name => (
            <li key={name}>
              <b>{name}</b> is already an administrator.
            </li>
          ))}
          {plan.assignments.map(({ id, user, role, description }) => (
            <li key={id}>
              <b>{user}</b> gets the role {role}. <span className="quiet-text">{description}.</span>
            </li>
          ))}
        </ul>
      </section>
      <section aria-label="Lose full access">
        <h2>Lose full access</h2>
        <ul>
          {plan.limited_users.map(user => (
            <li key={user.name}>
              <b>{user.name}</b> {describeLoss(user)}
            </li>
          ))}
          {plan.more_limited_users > 0 && <li>{plan.more_limited_users} more users</li>}
          {plan.notes.map(note => (
            <li key={note}>{note}</li>
          ))}
        </ul>
      </section>
    </div>
  );
}

function describeLoss({ roles, api_keys, rules, has_unfinished_executions }: LimitedUser): string {
  return [
    roles.length > 0
      ? `keeps only: ${roles.map(describeRole).join(", ")}.`
      : "has no access until you share an action or assign a role.",
    api_keys > 0 && `The same applies to their ${api_keys === 1 ? "API key" : `${api_keys} API keys`}.`,
    rules.length > 0 && `Their rules may lose access to datastore keys and pools: ${rules.join(", ")}.`,
    has_unfinished_executions && "Their unfinished executions may fail.",
  ]
    .filter(Boolean)
    .join(" ");
}
