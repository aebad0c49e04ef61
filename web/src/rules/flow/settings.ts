import type { FlowControl } from "../../api/rules.ts";

/** Returns all settings of a rule's flow control; those that it doesn't have are `undefined`. */
export function flowControlOf({
  for_each,
  key,
  while_running,
  cancel_when,
  throttle,
  max_rate,
}: FlowControl): FlowControl {
  return { for_each, key, while_running, cancel_when, throttle, max_rate };
}

export function hasFlowControl(rule: FlowControl): boolean {
  return Object.values(flowControlOf(rule)).some(Boolean);
}
