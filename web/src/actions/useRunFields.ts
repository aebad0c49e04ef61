import type { Action } from "../api/actions.ts";
import { type Field, runFields } from "../form/fields.ts";
import { useCanEdit } from "../permissions.ts";
import { useSession } from "../session.ts";
import { isMembership } from "../teams.ts";

/**
 * Returns the fields that the user needs to run an action. In runbooks and in the actions of teams, the runner's
 * options are left to authors.
 */
export function useRunFields(action: Action): Field[] {
  const { roles } = useSession().user;
  const canEdit = useCanEdit(action.ref);
  const isRestricted = !canEdit && (action.title || (roles.some(isMembership) && action.pack !== "core"));
  return runFields(action).filter(
    ({ isMain, name }) => isMain || !isRestricted || (name === "timeout" && !action.title),
  );
}
