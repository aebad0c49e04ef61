import type { Schemas } from "../form/fields.ts";
import { request } from "./request.ts";

/** A question that an execution asks people. */
export interface Inquiry {
  id: string;
  route: string;
  /** Minutes until it expires; 0 if it doesn't. */
  ttl: number;
  users: string[];
  roles: string[];
  schema: { title?: string; description?: string; properties?: Schemas; required?: string[] };
  /** Nodes that are one release older say nothing of the following. */
  asked_at?: string;
  expires_at?: string | null;
  asked_by?: string | null;
  /** The workflow that asks, and the name of its task. */
  workflow?: { id: string; action: string; task: string | null } | null;
  /** The user is among those who are asked. */
  may_answer?: boolean;
}

const PATH = "/api/v1/inquiries";

export const MAX_INQUIRIES = 100;

export function listInquiries(signal?: AbortSignal): Promise<Inquiry[]> {
  return request(PATH, { query: { limit: MAX_INQUIRIES, view: "row" }, signal });
}

/** Returns an inquiry that waits. For any other, the error says what became of it. */
export async function getInquiry(id: string, signal?: AbortSignal): Promise<Inquiry> {
  const [found] = await request<Inquiry[]>(PATH, { query: { id, view: "row" }, signal });
  return found ?? request(`${PATH}/${id}`, { signal });
}

export async function respond(id: string, response: Record<string, unknown>): Promise<void> {
  await request(`${PATH}/${id}`, { method: "PUT", body: { id, response } });
}
