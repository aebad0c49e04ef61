import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef, useState } from "react";
import { type ApiKey, deleteApiKey, switchApiKey } from "../api/apiKeys.ts";
import { toJson } from "../api/json.ts";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { isMembership } from "../teams.ts";
import { Time } from "../time/Time.tsx";
import { Confirm } from "../ui/Confirm.tsx";
import { Icon } from "../ui/Icon.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { Switch } from "../ui/Switch.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { Header } from "./Header.tsx";
import { NewKey } from "./NewKey.tsx";
import { apiKeysQuery } from "./queries.ts";

const route = getRouteApi("/access/keys");

/** Keys with which programs use the API. */
export function KeysPage(): ReactNode {
  const { user, add } = route.useSearch();
  const navigate = route.useNavigate();
  const keys = useQuery(apiKeysQuery(user));
  const canCreate = useCan("api_key_create");
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  return (
    <div className="page">
      <Header>
        {user && (
          <Link className="button" to="/access/keys" title="Show keys for all users">
            User: {user} <Icon name="close" />
          </Link>
        )}
        {canCreate && !add && (
          <Link className="button primary" to="." search={old => ({ ...old, add: "yes" as const })}>
            <Icon name="plus" /> New API key
          </Link>
        )}
      </Header>
      {add && (
        <NewKey owner={user} onClose={() => void navigate({ search: old => ({ ...old, add: undefined }) })} />
      )}
      {keys.isPending && <Skeleton />}
      <ListLimit list={keys.data} name="API keys" />
      {keys.error && <Failure error={keys.error} retry={keys.refetch} />}
      {keys.data?.length === 0 && (
        <Notice title={user ? `${user} has no API keys` : "No API keys yet"}>
          <p>
            An API key lets a program use the API without a password until the key is disabled or deleted.
          </p>
          <pre>st2 apikey create -m '{`{"used_by": "backup"}`}'</pre>
        </Notice>
      )}
      {keys.data && keys.data.length > 0 && (
        <table className="rows" aria-label="API keys" ref={table}>
          <thead>
            <tr>
              <th>Enabled</th>
              <th>Used by</th>
              <th>User</th>
              <th>Scope</th>
              <th>Updated</th>
              <th>
                <span className="offscreen">Delete</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {keys.data.map(key => (
              <KeyRow key={key.id} apiKey={key} />
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}

/** Returns what somebody has noted about a key: `backup`, or `used_by: backup, since: May`. */
function notesOf({ id, metadata }: ApiKey): string {
  const notes = Object.entries(metadata);
  const text = (value: unknown): string => (typeof value === "string" ? value : toJson(value));
  if (notes.length === 0) return id;
  if (notes.length === 1) return text(notes[0]?.[1]);
  return notes.map(([name, value]) => `${name}: ${text(value)}`).join(", ");
}

function KeyRow({ apiKey }: { apiKey: ApiKey }): ReactNode {
  const { id, user, enabled, webhooks = [], created_at } = apiKey;
  const client = useQueryClient();
  // Permissions on a key are granted by its hash, which only administrators see. Maintainers manage their own.
  const { isAdmin, name, roles } = useSession().user;
  const canChange = isAdmin || (user === name && roles.some(isMembership));
  const [isDeleting, setDeleting] = useState(false);
  const reload = (): Promise<void> => client.invalidateQueries({ queryKey: ["api keys"] });
  const switching = useMutation({
    mutationFn: (isOn: boolean) => switchApiKey(id, isOn),
    onSettled: reload,
  });
  const deleting = useMutation({ mutationFn: () => deleteApiKey(id), onSuccess: reload });
  const notes = notesOf(apiKey);
  return (
    <tr>
      <td data-label="Enabled">
        <Switch
          name={notes}
          isOn={switching.isPending ? switching.variables : enabled}
          isDisabled={!canChange || switching.isPending}
          onChange={switching.mutate}
        />
        {switching.error && <span role="alert">{switching.error.message}</span>}
      </td>
      <td data-label="Used by">{notes}</td>
      <td data-label="User">
        {isAdmin ? (
          <Link to="/access/users/$name" params={{ name: user }}>
            {user}
          </Link>
        ) : (
          user
        )}
      </td>
      <td data-label="Scope">
        {webhooks.length > 0 ? `Webhooks: ${webhooks.join(", ")}` : `All permissions of ${user}`}
      </td>
      <td data-label="Updated">
        <Time at={Date.parse(created_at)} />
      </td>
      <td>
        {/* A program that still uses the key is noticed while it is off. */}
        {canChange && !enabled && (
          <button type="button" className="button quiet" onClick={() => setDeleting(true)}>
            Delete
          </button>
        )}
        {isDeleting && (
          <Confirm
            title={`Delete API key "${notes}"?`}
            action="Delete"
            isPending={deleting.isPending}
            error={deleting.error}
            onConfirm={deleting.mutate}
            onClose={() => setDeleting(false)}
          />
        )}
      </td>
    </tr>
  );
}
