import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { describeRole, isMembership, isShare } from "../teams.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { Account } from "./accounts/Account.tsx";
import { AssignRole, Unassign } from "./DirectRoles.tsx";
import { Permissions } from "./Permissions.tsx";
import { assignmentsQuery, teamsQuery } from "./queries.ts";
import { RbacOffer } from "./RbacSwitch.tsx";
import { Sessions } from "./Sessions.tsx";

const route = getRouteApi("/access/users/$name");

/** A user's roles, what they allow, and where the user is signed in. Everybody sees their own. */
export function UserPage(): ReactNode {
  useBackKey("/access/users");
  const { name } = route.useParams();
  const { user } = useSession();
  const canListKeys = useCan("api_key_list");
  const canListExecutions = useCan("execution_list");
  const canReadAudit = useCan("audit_view");
  return (
    <div className="page narrow">
      <header>
        {user.isAdmin && (
          <nav aria-label="Breadcrumb">
            <Link to="/access/users">Users</Link>
          </nav>
        )}
        <h1>{name}</h1>
        <p className="buttons">
          {canListKeys && (
            <Link to="/access/keys" search={{ user: name }}>
              API keys
            </Link>
          )}
          {canReadAudit && (
            <Link to="/audit" search={{ user: name }}>
              Audit log
            </Link>
          )}
          {canListExecutions && (
            <Link to="/executions" search={{ user: name }}>
              Executions
            </Link>
          )}
        </p>
      </header>
      <RbacOffer />
      <Account key={`account of ${name}`} name={name} />
      <Teams user={name} />
      <Roles user={name} isAdmin={user.isAdmin} />
      {user.isAdmin && <Permissions key={name} user={name} />}
      <Sessions user={name} />
    </div>
  );
}

const LEVELS = ["maintainer", "operator", "viewer"] as const;

/** The teams that name the user. Memberships through groups are among the roles. */
function Teams({ user }: { user: string }): ReactNode {
  const items = (useQuery(teamsQuery).data ?? []).flatMap(team => {
    const level = LEVELS.find(level => team[`${level}s`]?.includes(user));
    if (!level) return [];
    return (
      <li key={team.name}>
        <Link to="/access/teams" search={{ q: team.name }}>
          {team.name}
        </Link>{" "}
        <span className="quiet-text">{level}</span>
      </li>
    );
  });
  return (
    items.length > 0 && (
      <section aria-label="Teams">
        <h2>Teams</h2>
        <ul>{items}</ul>
      </section>
    )
  );
}

function Roles({ user, isAdmin }: { user: string; isAdmin: boolean }): ReactNode {
  const assignments = useQuery(assignmentsQuery(user));
  return (
    <section aria-label="Roles">
      <h2>Roles</h2>
      {assignments.isPending && <Skeleton />}
      {assignments.error && <Failure error={assignments.error} retry={assignments.refetch} />}
      {assignments.data?.length === 0 && <p className="quiet-text">No roles assigned.</p>}
      <ul>
        {assignments.data?.map(({ id, role, source, is_remote }) => (
          <li key={id}>
            {isAdmin && !isMembership(role) && !isShare(role) ? (
              <Link to="/access/roles" search={{ q: role }}>
                {role}
              </Link>
            ) : (
              describeRole(role)
            )}{" "}
            <span className="quiet-text">
              {is_remote && "through a group, "}
              {source === "direct" ? "assigned directly" : `from ${source || "the API"}`}
            </span>{" "}
            {isAdmin && source === "direct" && <Unassign id={id} user={user} role={role} />}
          </li>
        ))}
      </ul>
      {isAdmin && <AssignRole key={user} user={user} />}
    </section>
  );
}
