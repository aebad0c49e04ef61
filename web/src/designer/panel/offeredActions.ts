import type { ActionSummary } from "../../api/actions.ts";
import { findActions } from "../../catalog/find.ts";
import { APPROVE, ASK } from "../text/conditions.ts";

const COMMON = [APPROVE, "core.local", "core.remote", "core.http", "core.echo", "core.noop"];

/** Returns the callable actions that match a search: common ones first, then the workflow's pack, then `core`. */
export function offeredActions(actions: ActionSummary[], search: string, pack: string): ActionSummary[] {
  const rank = (action: ActionSummary): number =>
    COMMON.includes(action.ref)
      ? COMMON.indexOf(action.ref)
      : COMMON.length + (action.pack === pack ? 0 : action.pack === "core" ? 1 : 2);
  const enabled = actions
    .filter(action => action.enabled && (!action.internal || action.pack === pack))
    .sort((a, b) => rank(a) - rank(b));
  const named = (ref: string): ActionSummary[] => enabled.filter(action => action.ref === ref);
  // Most questions are approvals, and `core.ask` succeeds whatever the answer is.
  const found = findActions(enabled, search).flatMap(action =>
    action.ref === ASK ? [...named(APPROVE), action] : [action],
  );
  return [...new Set([...named(search.trim()), ...found])];
}
