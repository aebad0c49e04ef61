import { rowOf } from "./executions.ts";
import { inquiryOf } from "./inquiries.ts";
import { request } from "./request.ts";

/** Most inquiries that the server lists here. */
export const MAX_OWN_INQUIRIES = 20;

/** Returns what the user may run, has run and may decide. */
export async function getOverview(signal?: AbortSignal) {
  const body = await request("GET /api/v1/user/overview", { signal });
  return { ...body, executions: body.executions.map(rowOf), inquiries: body.inquiries.map(inquiryOf) };
}
