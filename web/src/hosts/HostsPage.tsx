import { useInfiniteQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef, useState } from "react";
import type { ListedHost } from "../api/hosts.ts";
import { useSession } from "../session.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { More } from "../ui/useRowLimit.tsx";
import { useSettled } from "../ui/useSettled.ts";
import { loginOf, troublesOf } from "./describe.ts";
import { Header } from "./Header.tsx";
import { HostForm } from "./HostForm.tsx";
import { LastTest } from "./LastTest.tsx";
import { ProtectedGroups } from "./Protection.tsx";
import { hostsQuery } from "./queries.ts";

const route = getRouteApi("/hosts");

export function HostsPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const { isAdmin } = useSession().user;
  const search = useSettled(q.trim());
  const list = useInfiniteQuery(hostsQuery(search));
  const { data, error, isPending, isPlaceholderData, refetch } = list;
  const [isAdding, setAdding] = useState(false);
  // A host that is added between two pages shifts another onto both.
  const found = [...new Map(data?.pages.flatMap(page => page.entries).map(host => [host.id, host])).values()];
  const unread = (data?.pages.at(-1)?.total ?? 0) - found.length;
  const hasProtection = found.some(host => host.protection);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  return (
    <div className="page">
      <Header>
        <SearchField
          name="Search hosts"
          placeholder="Name, address, group or state"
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
      {data && found.length === 0 && !isPlaceholderData && !isAdding && (
        <Notice
          title={
            search
              ? `No hosts match "${search}"`
              : isAdmin
                ? "No hosts yet"
                : "You have no access to any host"
          }
        >
          {isAdmin && !search && (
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
      {isAdmin && (found.length > 0 || search) && <ProtectedGroups />}
      {found.length > 0 && (
        <table className="rows" aria-label="Hosts" aria-busy={isPlaceholderData} ref={table}>
          <thead>
            <tr>
              <th>Name</th>
              <th>Login</th>
              <th>Groups</th>
              <th>SSH key</th>
              <th>State</th>
              <th>Last test</th>
              {hasProtection && <th>Protection</th>}
            </tr>
          </thead>
          <tbody>
            {found.map(host => (
              <Row key={host.id} host={host} hasProtection={hasProtection} />
            ))}
          </tbody>
        </table>
      )}
      {list.hasNextPage && (
        <More
          key={`${search} ${data?.pages.length}`}
          count={unread}
          onWanted={() => list.isFetchingNextPage || void list.fetchNextPage()}
        />
      )}
    </div>
  );
}

function Row({ host, hasProtection }: { host: ListedHost; hasProtection: boolean }): ReactNode {
  const troubles = troublesOf(host);
  return (
    <tr>
      <td data-label="Name">
        <Link to="/hosts/$name" params={{ name: host.name }}>
          {host.name}
        </Link>
      </td>
      <td data-label="Login">{loginOf(host)}</td>
      <td data-label="Groups">{host.groups.join(", ")}</td>
      <td data-label="SSH key">{host.key}</td>
      <td data-label="State">
        {troubles.length === 0 && "In service"}
        {troubles.map(trouble => (
          <b key={trouble} className="host-trouble">
            {trouble}
          </b>
        ))}
      </td>
      <td data-label="Last test">
        <LastTest test={host.last_test} />
      </td>
      {hasProtection && (
        <td data-label="Protection">
          {host.protection?.map(({ policy, kind, through, description }) => (
            <div key={policy} title={description}>
              {kind === "approval" ? "Approval" : "Window"} ({through})
            </div>
          ))}
        </td>
      )}
    </tr>
  );
}
