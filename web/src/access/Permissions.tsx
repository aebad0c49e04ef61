import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useDeferredValue, useId, useState } from "react";
import { checkUser, type Decision } from "../api/access.ts";
import { actionsQuery } from "../catalog/actions.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { describePermissions, describeResource, KINDS, type ResourceKind, uidFor } from "./describe.ts";
import { permissionsQuery } from "./queries.ts";

/** Kinds without resources that somebody could name, and those whose permissions are on others. */
const NOT_NAMED: ReadonlySet<string> = new Set([
  "api_key",
  "inquiry",
  "rule_enforcement",
  "trace",
  "trigger",
]);

/** Kinds of which there is only one. */
const SINGLE: ReadonlySet<string> = new Set(["audit", "stream"]);

/** Answers what a user may do with something, and why. */
export function Permissions({ user }: { user: string }): ReactNode {
  const [kind, setKind] = useState<ResourceKind>("action");
  const [name, setName] = useState("");
  const id = useId();
  const actions = useQuery({ ...actionsQuery, enabled: kind === "action" });
  const settled = useDeferredValue(name.trim());
  return (
    <section aria-label="Check permissions">
      <h2>Check permissions</h2>
      <div className="may-form">
        <label className="field">
          <span>Resource type</span>
          <select
            className="input"
            value={kind}
            onChange={event => setKind(event.target.value as ResourceKind)}
          >
            {Object.entries(KINDS)
              .filter(([kind]) => !NOT_NAMED.has(kind))
              .map(([kind, text]) => (
                <option key={kind} value={kind}>
                  {text}
                </option>
              ))}
          </select>
        </label>
        <label className="field">
          <span>Name</span>
          <input
            className="input"
            list={id}
            placeholder={kind === "action" ? "acme.deploy" : ""}
            disabled={SINGLE.has(kind)}
            value={name}
            onChange={event => setName(event.target.value)}
          />
        </label>
        <datalist id={id}>
          {kind === "action" && actions.data?.map(action => <option key={action.ref}>{action.ref}</option>)}
        </datalist>
      </div>
      {settled !== "" || SINGLE.has(kind) ? (
        <Answers user={user} kind={kind} name={settled} />
      ) : (
        <p className="quiet-text">
          Enter a name to see the user's permissions and the roles that grant them.
        </p>
      )}
    </section>
  );
}

function Answers({ user, kind, name }: { user: string; kind: ResourceKind; name: string }): ReactNode {
  const permissions = useQuery(permissionsQuery);
  const texts = permissions.data?.[kind] ?? {};
  const names = Object.keys(texts).filter(permission => permission.startsWith(`${kind}_`));
  // Executions are seen and stopped by those who may do so with their action.
  const asked = kind === "action" ? [...names, "execution_view", "execution_stop"] : names;
  const decisions = useQuery({
    queryKey: ["decisions", user, kind, name],
    queryFn: ({ signal }) =>
      checkUser(
        user,
        asked.map(permission => ({ permission, uid: uidFor(kind, name) })),
        signal,
      ),
    enabled: names.length > 0,
  });
  const error = permissions.error ?? decisions.error;
  if (error) return <Failure error={error} retry={decisions.refetch} />;
  if (!decisions.data) return <Skeleton />;
  return (
    <table className="rows" aria-label="Permissions">
      <thead>
        <tr>
          <th>Permission</th>
          <th>Allowed</th>
          <th>Granted by</th>
        </tr>
      </thead>
      <tbody>
        {decisions.data.map((decision, index) => {
          const permission = asked[index] ?? "";
          return (
            <tr key={permission}>
              <td>
                <code title={texts[permission]}>{permission}</code>
              </td>
              <td data-label="Allowed">
                <span className="state" data-group={decision.allowed ? "done" : "failed"}>
                  {decision.allowed ? "Yes" : "No"}
                </span>
              </td>
              <td data-label="Granted by">{reasonFor(decision)}</td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

function reasonFor({ reason }: Decision): string {
  if (!reason) return "";
  if (!reason.grant) return `Role ${reason.role}`;
  const resource = describeResource(reason.grant);
  return `Role ${reason.role}: ${describePermissions(reason.grant)}${resource ? ` in ${resource}` : ""}`;
}
