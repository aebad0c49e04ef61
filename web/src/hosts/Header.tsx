import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useSession } from "../session.ts";

export function Header({ children }: { children?: ReactNode }): ReactNode {
  const { isAdmin } = useSession().user;
  return (
    <header>
      <h1>Hosts</h1>
      {isAdmin && (
        <nav className="tabs" aria-label="Host sections">
          <Link to="/hosts">Hosts</Link>
          <Link to="/ssh-keys">SSH keys</Link>
        </nav>
      )}
      {children}
    </header>
  );
}
