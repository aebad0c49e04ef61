import { useQuery } from "@tanstack/react-query";
import { type Check, checkPermissions } from "./api/permissions.ts";
import { useSession } from "./session.ts";
import { isOnlyOperator } from "./teams.ts";

/** Returns for each check whether the user has the permission; `undefined` until the server has told. */
export function usePermissions(checks: Check[]): boolean[] | undefined {
  const { user } = useSession();
  const { data, isError } = useQuery({
    queryKey: ["permissions", checks],
    queryFn: ({ signal }) => checkPermissions(checks, signal),
    enabled: !user.isAdmin && checks.length > 0,
    staleTime: 60_000,
  });
  // If the check fails, the node still refuses what isn't allowed.
  return user.isAdmin || isError || checks.length === 0 ? checks.map(() => true) : data;
}

/** Permissions that aren't about one resource. The server tells of all of them at once. */
const GENERAL = [
  "action_list",
  "api_key_create",
  "api_key_list",
  "audit_view",
  "execution_list",
  "execution_views_filters_list",
  "inquiry_list",
  "pack_install",
  "pack_list",
  "pack_search",
  "policy_list",
  "policy_type_list",
  "pool_list",
  "rule_enforcement_list",
  "rule_list",
  "sensor_type_list",
  "stream_view",
  "timer_list",
  "trigger_list",
] as const;
const GENERAL_CHECKS = GENERAL.map(permission => ({ permission }));

export type GeneralPermission = (typeof GENERAL)[number];

/**
 * Returns whether the user has a permission that isn't about one resource; `undefined` until the server has told. What a
 * page shows beside its own content is asked for only with the permission: each refusal is in the audit log. Without a
 * permission, everybody may.
 */
export function useCan(permission: GeneralPermission | undefined): boolean | undefined {
  const allowed = usePermissions(GENERAL_CHECKS);
  return permission === undefined || allowed?.[GENERAL.indexOf(permission)];
}

/** Returns the uid of something in a pack, by its ref. */
export function uidOf(kind: "action" | "policy" | "rule" | "sensor_type", ref: string): string {
  return `${kind}:${ref.replace(".", ":")}`;
}

export interface ActionPermissions {
  canRun: boolean;
  /** Cancel its executions. */
  canStop: boolean;
  /** Pause, resume and force-cancel them, and re-run them from a task. */
  canSteer: boolean;
}

/**
 * Returns what the user may do with an action; `undefined` until the server has told. `task` is the id of an execution
 * within a workflow, whose permissions decide who may stop it.
 */
export function useActionPermissions(action: string, task?: string): ActionPermissions | undefined {
  const uid = uidOf("action", action);
  const allowed = usePermissions([
    { permission: "action_execute", uid },
    { permission: "execution_stop", uid: task ? `execution:${task}` : uid },
    ...(task ? [{ permission: "execution_stop", uid }] : []),
  ]);
  if (!allowed) return undefined;
  const [canRun = false, canStop = false, canStopAll = canStop] = allowed;
  // Only an action that is shared with the user's team can be run without the right to stop all its executions.
  const isShared = canRun && !canStopAll;
  return { canRun, canStop, canSteer: canStop && !isShared };
}

/** Returns whether the user may view an action; `undefined` until the server has told, and without an action. */
export function useCanView(action: string | null): boolean | undefined {
  return usePermissions(action ? [{ permission: "action_view", uid: uidOf("action", action) }] : [])?.[0];
}

/** Returns those of the rules or sensors that the user may change; `undefined` until the server has told. */
export function useChangeable(kind: "rule" | "sensor_type", refs: string[]): Set<string> | undefined {
  const allowed = usePermissions(refs.map(ref => ({ permission: `${kind}_modify`, uid: uidOf(kind, ref) })));
  return allowed && new Set(refs.filter((_, index) => allowed[index]));
}

/** Returns whether the user may change an action; `undefined` until the server has told. */
export function useCanEdit(action: string): boolean | undefined {
  return usePermissions([{ permission: "action_modify", uid: uidOf("action", action) }])?.[0];
}

/** Returns whether the user has a permission for a pack, globally or as a maintainer; `undefined` until the server has told. */
export function useCanForPack(
  permission: "pack_config" | "pack_install" | "pack_uninstall",
  pack: string,
): boolean | undefined {
  return usePermissions([{ permission, uid: `pack:${pack}` }])?.[0];
}

/** Returns `true` for users who come to run and approve things, not to build or monitor them. */
export function useIsRunbookUser(): boolean {
  const { user } = useSession();
  const allowed = [useCan("execution_list"), useCan("rule_list"), useCan("sensor_type_list")];
  return isOnlyOperator(user) || !allowed.some(Boolean);
}
