import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef, useState } from "react";
import type { Host } from "../api/hosts.ts";
import { useSession } from "../session.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { useRowLimit } from "../ui/useRowLimit.tsx";
import { hasWords } from "../ui/words.ts";
import { loginOf, stateOf } from "./describe.ts";
import { Header } from "./Header.tsx";
import { HostForm } from "./HostForm.tsx";
import { hostsQuery } from "./queries.ts";

const route = getRouteApi("/hosts");

const wordsOf = (host: Host): string[] => [
  `host:${host.name}`,
  loginOf(host),
  stateOf(host),
  ...host.groups.map(group => `group:${group}`),
];

export function HostsPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const { isAdmin } = useSession().user;
  const { data, error, isPending, refetch } = useQuery(hostsQuery);
  const [isAdding, setAdding] = useState(false);
  const found = data?.filter(host => hasWords(q, wordsOf(host))) ?? [];
  const [limit, more] = useRowLimit(`hosts ${q}`, found.length);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  return (
    <div className="page">
      <Header>
        <SearchField
          name="Search hosts"
          placeholder="Name, address or group"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
        {isAdmin && data && (
          <button type="button" className="button primary" onClick={() => setAdding(true)}>
            <Icon name="plus" /> New host
          </button>
        )}
      </Header>
      {isPending && <Skeleton />}
      {error && <Failure error={error} retry={refetch} />}
      {data === null && <Notice title="Upgrade this node to register hosts" />}
      {isAdding && (
        <section className="host-card" aria-label="New host">
          <h2>New host</h2>
          <HostForm
            host={null}
            onSaved={name => void navigate({ to: "/hosts/$name", params: { name } })}
            onCancel={() => setAdding(false)}
          />
        </section>
      )}
      {data && found.length === 0 && !isAdding && (
        <Notice
          title={q ? `No hosts match "${q}"` : isAdmin ? "No hosts yet" : "You have no access to any host"}
        >
          {isAdmin && !q && (
            <>
              <p>
                First <Link to="/ssh-keys">generate an SSH key</Link>. Then add hosts here, or from an Ansible
                inventory:
              </p>
              <pre>st2 host sync prod --inventory /etc/ansible/hosts</pre>
            </>
          )}
        </Notice>
      )}
      {found.length > 0 && (
        <table className="rows" aria-label="Hosts" ref={table}>
          <thead>
            <tr>
              <th>Name</th>
              <th>Login</th>
              <th>Groups</th>
              <th>SSH key</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {found.slice(0, limit).map(host => (
              <tr key={host.id}>
                <td data-label="Name">
                  <Link to="/hosts/$name" params={{ name: host.name }}>
                    {host.name}
                  </Link>
                </td>
                <td data-label="Login">{loginOf(host)}</td>
                <td data-label="Groups">{host.groups.join(", ")}</td>
                <td data-label="SSH key">{host.key}</td>
                <td data-label="State">
                  {host.maintenance || host.rejected_key ? <b>{stateOf(host)}</b> : stateOf(host)}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {more}
    </div>
  );
}
