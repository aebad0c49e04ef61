import type * as api from "./generated.ts";
import { request } from "./request.ts";
import { type ObjectSchema, objectSchemaOf } from "./schemas.ts";

/** A question that an execution asks people. Nodes that are one release older omit what only rows have. */
export type Inquiry = Omit<api.Inquiry & Partial<api.InquiryRow>, "schema"> & { schema: ObjectSchema };

function inquiryOf(entry: api.InquiryEntry): Inquiry {
  return { ...entry, schema: objectSchemaOf(entry.schema) };
}

const LIST = "GET /api/v1/inquiries";

export const MAX_INQUIRIES = 100;

export async function listInquiries(signal?: AbortSignal): Promise<Inquiry[]> {
  return (await request(LIST, { query: { limit: MAX_INQUIRIES, view: "row" }, signal })).map(inquiryOf);
}

/** Returns an inquiry that waits. For any other, the error says what became of it. */
export async function getInquiry(id: string, signal?: AbortSignal): Promise<Inquiry> {
  const [found] = await request(LIST, { query: { id, view: "row" }, signal });
  return inquiryOf(found ?? (await request("GET /api/v1/inquiries/{id}", { path: { id }, signal })));
}

export async function respond(id: string, response: Record<string, unknown>): Promise<void> {
  await request("PUT /api/v1/inquiries/{id}", { path: { id }, body: { id, response } });
}
