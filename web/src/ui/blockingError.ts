import { ApiError, OlderNodeError } from "../api/request.ts";

/**
 * Returns the error that a page shows in place of what it has read. While the server is away for a moment, there is none:
 * what is on the screen stays, also what somebody types, and the frame says how old it is.
 */
export function blockingError({ data, error }: { data: unknown; error: Error | null }): Error | null {
  const passes = error instanceof OlderNodeError || (error instanceof ApiError && error.isTransient);
  return passes && data !== undefined ? null : error;
}
