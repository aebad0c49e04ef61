import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useRef } from "react";
import type { ListedUser } from "../api/access.ts";
import { Time } from "../time/Time.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { hasWords } from "../ui/words.ts";
import { AddUser } from "./accounts/AddUser.tsx";
import { Header } from "./Header.tsx";
import { usersQuery } from "./queries.ts";
import { RbacOffer } from "./RbacSwitch.tsx";

const route = getRouteApi("/access/users");

/** Who can sign in or has a role. */
export function UsersPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const users = useQuery(usersQuery);
  const text = useDeferredValue(q);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  const found = (users.data ?? []).filter(user => hasWords(text, [user.name, stateOf(user), ...user.roles]));
  return (
    <div className="page">
      <Header>
        <SearchField
          name="Search users"
          placeholder="Name or role"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
      </Header>
      <RbacOffer />
      {users.data && <AddUser />}
      {users.isPending && <Skeleton />}
      {users.error && <Failure error={users.error} retry={users.refetch} />}
      {users.data && found.length === 0 && (
        <Notice title={`No users match "${text}"`}>
          <p>Users appear here when they are added, first sign in, or are assigned a role.</p>
          <Link className="button" to="/access/users">
            Clear search
          </Link>
        </Notice>
      )}
      {found.length > 0 && (
        <table className="rows" aria-label="Users" ref={table}>
          <thead>
            <tr>
              <th>User</th>
              <th>Roles</th>
              <th>Status</th>
              <th>Last sign-in</th>
            </tr>
          </thead>
          <tbody>
            {found.map(user => (
              <tr key={user.name}>
                <td>
                  <Link to="/access/users/$name" params={{ name: user.name }}>
                    {user.name}
                  </Link>
                </td>
                <td data-label="Roles">{user.roles.join(", ")}</td>
                <td data-label="Status">{stateOf(user)}</td>
                <td data-label="Last sign-in">
                  {user.last_sign_in && <Time at={Date.parse(user.last_sign_in)} />}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}

function stateOf(user: ListedUser): string {
  const words = [
    user.account?.status === "invited" && (user.account.link_expires_at ? "invited" : "invitation expired"),
    user.is_locked_out && (user.account?.status === "disabled" ? "disabled" : "removed and locked out"),
    user.is_service && "service account",
    user.has_sessions && "signed in",
    user.has_api_keys && "has API keys",
  ];
  return words.filter(word => word !== false).join(", ");
}
