import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { type FormEvent, type ReactNode, useState } from "react";
import { assignRole, removeAssignment } from "../api/rbac.ts";
import { describeRole } from "../teams.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { refreshAssignments, rolesQuery } from "./queries.ts";

/** Assigns a role directly, so that applying definitions doesn't remove it. */
export function AssignRole({ user }: { user: string }): ReactNode {
  const client = useQueryClient();
  const roles = useQuery(rolesQuery).data ?? [];
  const [role, setRole] = useState("");
  const assigning = useMutation({
    mutationFn: () => assignRole(user, role),
    onSuccess: () => {
      setRole("");
      return refreshAssignments(client);
    },
  });
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    assigning.mutate();
  };
  return (
    <form className="assign-role" onSubmit={submit}>
      <select
        className="input"
        aria-label="Role to assign"
        value={role}
        onChange={event => setRole(event.target.value)}
      >
        <option value="">Choose a role</option>
        {roles.map(({ name }) => (
          <option key={name} value={name}>
            {name}
          </option>
        ))}
      </select>
      <button type="submit" className="button" disabled={role === "" || assigning.isPending}>
        Assign
      </button>
      {assigning.error && <p role="alert">{assigning.error.message}</p>}
    </form>
  );
}

export function Unassign({ id, user, role }: { id: string; user: string; role: string }): ReactNode {
  const client = useQueryClient();
  const [isAsking, setAsking] = useState(false);
  const removing = useMutation({
    mutationFn: () => removeAssignment(id),
    onSuccess: () => {
      setAsking(false);
      return client.invalidateQueries();
    },
  });
  return (
    <>
      <button
        type="button"
        className="button"
        aria-label={`Unassign ${describeRole(role)}`}
        onClick={() => setAsking(true)}
      >
        Unassign
      </button>
      {isAsking && (
        <Confirm
          title={`Unassign ${describeRole(role)} from ${user}?`}
          action="Unassign"
          isPending={removing.isPending}
          error={removing.error}
          onConfirm={() => removing.mutate()}
          onClose={() => setAsking(false)}
        />
      )}
    </>
  );
}
