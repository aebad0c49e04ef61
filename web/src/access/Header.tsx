import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { isMembership } from "../teams.ts";
import { hasRolesQuery } from "./queries.ts";

/** Name of the pages about access, with links to each that the user may see. */
export function Header({ children }: { children?: ReactNode }): ReactNode {
  const { user } = useSession();
  const canListKeys = useCan("api_key_list");
  const hasTeams = user.isAdmin || user.roles.some(role => role === "observer" || isMembership(role));
  return (
    <header>
      <h1>Access</h1>
      <nav className="tabs" aria-label="Access sections">
        {user.isAdmin && (
          <>
            <Link to="/access/users">Users</Link>
            <Link to="/access/roles">Roles</Link>
          </>
        )}
        {hasTeams && <Link to="/access/teams">Teams</Link>}
        {canListKeys && <Link to="/access/keys">API keys</Link>}
        {user.isAdmin && <Link to="/access/definitions">Definitions</Link>}
      </nav>
      {children}
    </header>
  );
}

/** Says how to turn roles on, where everybody may do everything. */
export function WithoutRoles(): ReactNode {
  const { data } = useQuery(hasRolesQuery);
  if (data !== false) return null;
  return (
    <section className="without-roles" aria-label="RBAC is disabled">
      <p>
        <b>RBAC is disabled:</b> anyone who can sign in has full access. To enable it, first make yourself an
        administrator in the <Link to="/access/definitions">definitions</Link>, and assign a role to the
        system user. Then add this setting on all nodes and restart them:
      </p>
      <pre>{"[rbac]\nenable = true"}</pre>
    </section>
  );
}
