import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { isMembership } from "../teams.ts";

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
