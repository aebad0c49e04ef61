import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type FormEvent, type ReactNode, useId } from "react";
import { getShares, share, unshare } from "../api/rbac.ts";
import { useSession } from "../session.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { TextField } from "../ui/TextField.tsx";
import { useKeptText } from "../ui/useKeptText.ts";
import { refreshAssignments, usersQuery } from "./queries.ts";
import { RbacOffer } from "./RbacSwitch.tsx";

/** Shows who may run an action, and shares it with further users. */
export function SharePanel({ action }: { action: string }): ReactNode {
  const { user } = useSession();
  if (!user.isAdmin) return <p>Only administrators can share an action. Ask one to share {action}.</p>;
  return <Shares key={action} action={action} />;
}

function Shares({ action }: { action: string }): ReactNode {
  const client = useQueryClient();
  const shares = useQuery({
    queryKey: ["shares", action],
    queryFn: ({ signal }) => getShares(action, signal),
  });
  const removing = useMutation({
    mutationFn: (user: string) => unshare(action, user),
    onSuccess: () => refreshAssignments(client),
  });
  const { users = [], roles = [], team, warnings = [] } = shares.data ?? {};
  const others = ["administrators", ...roles.map(role => `the role ${role}`)];
  if (team) others.push(`the team ${team}`);
  others.push(...(shares.data?.other_teams ?? []).map(name => `the team ${name}`));
  const people = (shares.data?.may_run ?? []).filter(name => !users.includes(name));
  return (
    <div className="rbac-panel">
      <RbacOffer />
      <p>Users you share this action with can run it, and see its code and all of its results.</p>
      {warnings.map(warning => (
        <p key={warning} className="without-roles">
          {warning}
        </p>
      ))}
      <NewShare action={action} sharedWith={users} />
      {shares.isPending && <Skeleton />}
      {shares.error && <Failure error={shares.error} retry={shares.refetch} />}
      {shares.data && (
        <div>
          <h2>Shared with</h2>
          {users.length === 0 && <p>Nobody yet.</p>}
          <ul aria-label="Shared with" aria-live="polite">
            {users.map(user => (
              <li key={user} className="share-row">
                <span>{user}</span>
                <button
                  type="button"
                  className="button"
                  aria-label={`Stop sharing with ${user}`}
                  disabled={removing.isPending}
                  onClick={() => removing.mutate(user)}
                >
                  Stop sharing
                </button>
              </li>
            ))}
          </ul>
          {removing.error && <p role="alert">{removing.error.message}</p>}
          <p className="quiet-text">Also available to {others.join(", ")}.</p>
          {people.length > 0 && <p className="quiet-text">That includes {people.join(", ")}.</p>}
        </div>
      )}
    </div>
  );
}

function NewShare({ action, sharedWith }: { action: string; sharedWith: string[] }): ReactNode {
  const client = useQueryClient();
  const name = useKeptText(`share ${action}`, "");
  const listId = useId();
  const candidates = (useQuery(usersQuery).data ?? []).filter(
    user =>
      !user.is_locked_out &&
      !sharedWith.includes(user.name) &&
      !user.roles.some(role => role === "admin" || role === "system_admin"),
  );
  const sharing = useMutation({
    mutationFn: async (user: string) => {
      if (user === "") throw new Error("Enter a username.");
      await share(action, user);
    },
    onSuccess: () => {
      name.forget();
      return refreshAssignments(client);
    },
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    sharing.mutate(name.text.trim());
  };
  return (
    <form onSubmit={submit}>
      <TextField
        label="User"
        value={name.text}
        list={listId}
        autoCapitalize="none"
        autoComplete="off"
        error={sharing.error?.message}
        onChange={text => {
          name.set(text);
          if (sharing.isError) sharing.reset();
        }}
      />
      <datalist id={listId}>
        {candidates.map(user => (
          <option key={user.name} value={user.name} />
        ))}
      </datalist>
      <div className="share-row">
        <button type="submit" className="button primary" disabled={sharing.isPending}>
          Share
        </button>
        <Link to="/access/users">Invite someone new</Link>
      </div>
    </form>
  );
}
