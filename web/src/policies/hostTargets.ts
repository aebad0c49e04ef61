/** Returns true if the `resource_ref` of a policy is a group or a host, not an action. */
export const namesHosts = (target: string): boolean => /^(group|host):/.test(target);

export const protectsHosts = (policy: { resource_ref: string; policy_type: string }): boolean =>
  namesHosts(policy.resource_ref) && ["action.approval", "action.window"].includes(policy.policy_type);
