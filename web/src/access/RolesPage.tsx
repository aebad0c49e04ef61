import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue } from "react";
import type { Role } from "../api/access.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { hasWords } from "../ui/words.ts";
import { describePermissions, describeResource } from "./describe.ts";
import { Header } from "./Header.tsx";
import { assignmentsQuery, rolesQuery } from "./queries.ts";
import { RbacOffer } from "./RbacSwitch.tsx";

const route = getRouteApi("/access/roles");

/** What the roles that come with Squall allow. They have no grants. */
const BUILT_IN: Record<string, string> = {
  system_admin: "Full access.",
  admin: "Full access.",
  observer: "Read-only access to everything except the audit log.",
};

/** All roles, with what they allow and who has them. */
export function RolesPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const roles = useQuery(rolesQuery);
  const assignments = useQuery(assignmentsQuery());
  const text = useDeferredValue(q);
  const found = (roles.data ?? []).filter(role => {
    const grants = role.permission_grant_objects;
    const words = grants.flatMap(grant => [describeResource(grant), ...grant.permission_types]);
    return hasWords(text, [role.name, role.description, ...words]);
  });
  const error = roles.error ?? assignments.error;
  return (
    <div className="page">
      <Header>
        <SearchField
          name="Search roles"
          placeholder="Name or permission"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
      </Header>
      <RbacOffer />
      {roles.isPending && <Skeleton />}
      {error && <Failure error={error} retry={roles.refetch} />}
      {roles.data && found.length === 0 && (
        <Notice title={text ? `No roles match "${text}"` : "No roles yet"}>
          <Link className="button" to={text ? "/access/roles" : "/access/definitions"}>
            {text ? "Clear search" : "Define roles"}
          </Link>
        </Notice>
      )}
      {found.map(role => (
        <RoleSection
          key={role.id}
          role={role}
          users={assignments.data?.filter(other => other.role === role.name).map(({ user }) => user)}
        />
      ))}
    </div>
  );
}

/** `users` is `undefined` until it is known who has the role. */
function RoleSection({ role, users }: { role: Role; users: string[] | undefined }): ReactNode {
  const { name, description, system, permission_grant_objects: grants } = role;
  return (
    <section aria-label={name}>
      <h2>{name}</h2>
      <p>{system ? BUILT_IN[name] : description}</p>
      <ul className="grants">
        {grants.map((grant, index) => (
          // biome-ignore lint/suspicious/noArrayIndexKey: grants have no other names.
          <li key={index}>
            <b>{describeResource(grant) ?? "Global"}</b>: {describePermissions(grant)}
          </li>
        ))}
      </ul>
      {users && (
        <p className="quiet-text">
          {users.length === 0 && "No users have this role."}
          {[...new Set(users)].map((user, index) => (
            <span key={user}>
              {index > 0 && ", "}
              <Link to="/access/users/$name" params={{ name: user }}>
                {user}
              </Link>
            </span>
          ))}
        </p>
      )}
    </section>
  );
}
