/** Packs that a pattern covers only if it names them. */
const SPARED_PACKS = ["packs.", "chatops."];

/** Returns true if a policy applies to an action. A window may name a pattern. */
export function covers(policy: { resource_ref: string; policy_type: string }, action: string): boolean {
  const target = policy.resource_ref;
  if (policy.policy_type !== "action.window" || !target.endsWith("*")) return target === action;
  const prefix = target.slice(0, -1);
  return (
    action.startsWith(prefix) &&
    !SPARED_PACKS.some(pack => action.startsWith(pack) && !prefix.startsWith(pack))
  );
}
