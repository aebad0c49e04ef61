import { rowOf } from "./executions.ts";
import { inquiryOf } from "./inquiries.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

/** Most inquiries that the server lists here. */
export const MAX_OWN_INQUIRIES = 20;

/** Returns what the user may run, has run and may decide; `null` if the node is older. */
export async function getOverview(signal?: AbortSignal) {
  const body = await orMissing(request("GET /api/v1/user/overview", { signal }));
  return (
    body && { ...body, executions: body.executions.map(rowOf), inquiries: body.inquiries.map(inquiryOf) }
  );
}
