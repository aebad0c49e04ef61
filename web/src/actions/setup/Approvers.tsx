import { useQueries, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { hasRolesQuery, rolesQuery, usersQuery } from "../../access/queries.ts";
import { checkUser } from "../../api/access.ts";
import { Control } from "../../form/Control.tsx";
import { uidOf } from "../../permissions.ts";
import { useSession } from "../../session.ts";
import { isMembership } from "../../teams.ts";
import { useSettled } from "../../ui/useSettled.ts";
import { type ApprovalSettings, namesIn } from "./approval.ts";

interface Props {
  action: string;
  settings: ApprovalSettings;
  onChange: (changed: Partial<ApprovalSettings>) => void;
}

/** The users and roles that may approve. Administrators are warned of those that couldn't. */
export function Approvers({ action, settings, onChange }: Props): ReactNode {
  const { isAdmin } = useSession().user;
  const hasRoles = useQuery(hasRolesQuery).data;
  const roles = useQuery({ ...rolesQuery, enabled: isAdmin && hasRoles === true }).data;
  const userWarnings = useApproverWarnings(action, useSettled(settings.users));
  const unknownRoles = namesIn(useSettled(settings.roles)).filter(
    name => !isMembership(name) && roles?.every(role => role.name !== name),
  );
  return (
    <>
      <Names
        label="Approvers"
        hint="One username per line. If empty, anyone who may run the action can approve."
        text={settings.users}
        warnings={userWarnings}
        set={users => onChange({ users })}
      />
      {(hasRoles || settings.roles !== "") && (
        <Names
          label="Required role (optional)"
          hint="One role per line. An approver must also have one of them."
          text={settings.roles}
          error={hasRoles === false ? "Roles are turned off, so every approval would fail." : undefined}
          warnings={unknownRoles.map(name => `There is no role named ${name}.`)}
          set={roles => onChange({ roles })}
        />
      )}
      {hasRoles === false && (
        <p className="hint">Roles are turned off, so every user can remove this requirement.</p>
      )}
    </>
  );
}

/** Tells an administrator which of these users, one on each line, couldn't approve. */
export function useApproverWarnings(action: string, names: string): string[] {
  const { isAdmin } = useSession().user;
  const users = useQuery({ ...usersQuery, enabled: isAdmin }).data;
  const checks = [
    { permission: "action_execute", uid: uidOf("action", action) },
    { permission: "inquiry_respond" },
  ];
  return useQueries({
    queries: namesIn(names).map(name => ({
      queryKey: ["approver warning", action, name],
      queryFn: async () => {
        const user = users?.find(user => user.name === name);
        // Users of a directory are unknown until they first sign in, so this is no error.
        if (!user) return `No user named ${name} is known yet. Check the spelling.`;
        if (user.is_locked_out) return `${name} can't sign in.`;
        const canDecide = (await checkUser(name, checks)).some(decision => decision.allowed);
        return canDecide ? null : `${name} can't approve until you share this action with them.`;
      },
      enabled: Boolean(users),
      gcTime: 0,
    })),
  }).flatMap(query => query.data ?? []);
}

interface NamesProps {
  label: string;
  hint: string;
  text: string;
  error?: string;
  warnings: string[];
  set: (text: string) => void;
}

function Names({ label, hint, text, error, warnings, set }: NamesProps): ReactNode {
  const field = { name: label, schema: { description: hint }, kind: "long text", isMain: true } as const;
  return (
    <>
      <Control field={field} text={text} error={error} set={set} />
      {warnings.length > 0 && (
        <p className="callout" role="status">
          {warnings.join(" ")}
        </p>
      )}
    </>
  );
}
