import type * as api from "./generated.ts";
import { ApiError, OlderNodeError, request } from "./request.ts";
import { type ObjectSchema, objectSchemaOf } from "./schemas.ts";

/** A question that an execution asks people. One that is read by its ID lacks what only rows have. */
export type Inquiry = Omit<api.Inquiry & Partial<api.InquiryRow>, "schema"> & { schema: ObjectSchema };

export function inquiryOf(entry: api.InquiryEntry): Inquiry {
  return { ...entry, schema: objectSchemaOf(entry.schema) };
}

const LIST = "GET /api/v1/inquiries";

export const MAX_INQUIRIES = 100;

export async function listInquiries(signal?: AbortSignal): Promise<Inquiry[]> {
  return (await request(LIST, { query: { limit: MAX_INQUIRIES, view: "row" }, signal })).map(inquiryOf);
}

const HISTORY_LENGTH = 20;

/** Returns the last inquiries that completed, the newest first. */
export async function listCompletedInquiries(signal?: AbortSignal): Promise<Inquiry[]> {
  const query = { limit: HISTORY_LENGTH, view: "row", state: "completed" };
  const inquiries = (await request(LIST, { query, signal })).map(inquiryOf);
  // A node that ignores the state lists the pending ones.
  if (inquiries.some(inquiry => !inquiry.completed_at)) throw new OlderNodeError();
  return inquiries;
}

/** Returns an inquiry. If it has completed and no list has it, the error says what became of it. */
export async function getInquiry(id: string, signal?: AbortSignal): Promise<Inquiry> {
  try {
    for (const state of ["pending", "completed"]) {
      const [found] = await request(LIST, { query: { id, view: "row", state }, signal });
      if (found) return inquiryOf(found);
    }
  } catch (error) {
    // Users who may run a workflow may respond to its inquiries, without permission to list any.
    if (!(error instanceof ApiError && error.status === 403)) throw error;
  }
  return inquiryOf(await request("GET /api/v1/inquiries/{id}", { path: { id }, signal }));
}

export type Verdict = "approve" | "reject";

export function decide(id: string, verdict: Verdict, comment: string): Promise<api.Approval> {
  return request(`POST /api/v1/inquiries/{id}/${verdict}`, { path: { id }, body: { comment } });
}

export async function respond(id: string, response: Record<string, unknown>): Promise<void> {
  await request("PUT /api/v1/inquiries/{id}", { path: { id }, body: { id, response } });
}
