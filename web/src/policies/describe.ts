import type { Policy } from "../api/policies.ts";
import { isFields } from "../api/values.ts";

const WORDS: Record<string, string> = { failure: "failure", timeout: "timeout", abandoned: "abandonment" };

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
    case "action.concurrency.host":
      return "One change at a time on each host, others are queued";
    case "action.retry": {
      const after = delay ? `, after ${delay} s` : "";
      return `Up to ${max_retry_count} ${max_retry_count === 1 ? "retry" : "retries"} on ${WORDS[String(retry_on)] ?? retry_on}${after}`;
    }
    case "action.window": {
      const times = listOf(parameters.allow).map(describePeriod).join("; ") || "at any time";
      const count = listOf(parameters.except).length;
      const exceptions = count > 0 ? `, with ${count} ${count === 1 ? "exception" : "exceptions"}` : "";
      return `Starts ${times} (${parameters.timezone})${exceptions}; otherwise ${action === "cancel" ? "canceled" : "delayed"}`;
    }
    case "action.approval": {
      const users = listOf(parameters.users).join(" or ") || "anyone";
      const roles = listOf(parameters.roles).join(" or ");
      const second = parameters.allow_requester === false ? ", except the requester" : "";
      const exempt = [parameters.exempt, parameters.exempt_schedules].flatMap(listOf).join(", ");
      return `Needs approval by ${users}${roles && ` with the role ${roles}`}${second}${exempt && `; exempt: ${exempt}`}`;
    }
    default:
      return policy_type;
  }
}

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

function describePeriod(period: unknown): string {
  if (!isFields(period)) return "";
  return `${listOf(period.days).join(", ") || "daily"} ${period.from ?? "00:00"}–${period.to ?? "24:00"}`;
}
