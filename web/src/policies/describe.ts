import type { Policy } from "../api/policies.ts";

const WORDS: Record<string, string> = { failure: "failure", timeout: "timeout" };

/** Says in a sentence what a policy does; the type's name for one that this page doesn't know. */
export function describePolicy({
  policy_type,
  parameters,
}: Pick<Policy, "policy_type" | "parameters">): string {
  const { threshold, action, attributes, retry_on, max_retry_count = 2, delay } = parameters;
  switch (policy_type) {
    case "action.concurrency":
    case "action.concurrency.attr": {
      const names = Array.isArray(attributes) ? attributes.join(", ") : "";
      const same = names ? ` with the same ${names}` : "";
      const rest = action === "cancel" ? "others are canceled" : "others are queued";
      return `${threshold} at a time${same}, ${rest}`;
    }
    case "action.retry": {
      const after = delay ? `, after ${delay} s` : "";
      return `Up to ${max_retry_count} ${max_retry_count === 1 ? "retry" : "retries"} on ${WORDS[String(retry_on)] ?? retry_on}${after}`;
    }
    default:
      return policy_type;
  }
}
