import { ApiError } from "../../api/request.ts";

const FIELDS = ["for_each", "key", "cancel_when", "throttle", "max_rate", "expect"] as const;

/** Messages by the setting of flow control that they are about. */
export type FlowErrors = Partial<Record<(typeof FIELDS)[number], string>>;

/** Returns the server's error under its setting; `null` if it is about anything else. */
export function flowErrorsOf(error: Error | null): FlowErrors | null {
  if (!(error instanceof ApiError)) return null;
  const field = FIELDS.find(field => field === error.field);
  return field ? { [field]: error.message } : null;
}
