import type * as api from "./generated.ts";
import { request } from "./request.ts";
import { address, type Query } from "./routes.ts";

/** An entry of the audit log: a request, or several equal ones. */
export type AuditEntry = api.AuditEntry;

/** Conditions of the list, as the server knows them. */
export type AuditFilter = Pick<
  Query<typeof LIST>,
  "user" | "event" | "outcome" | "resource_type" | "resource" | "address" | "timestamp_gt" | "timestamp_lt"
>;

export interface AuditPage {
  entries: AuditEntry[];
  /** The `after` of the next page; `null` after the last. */
  next: string | null;
}

const LIST = "GET /api/v1/audit";
const PAGE_SIZE = 100;

function queryOf(filter: AuditFilter, after?: string): Query<typeof LIST> {
  return { ...filter, limit: PAGE_SIZE, after };
}

/** Returns the address of a list of entries. */
export function auditAddress(filter: AuditFilter, after?: string): string {
  return address(LIST, { query: queryOf(filter, after) });
}

export async function listAudit(
  filter: AuditFilter,
  after?: string,
  signal?: AbortSignal,
): Promise<AuditPage> {
  const body = await request(LIST, { query: queryOf(filter, after), signal });
  return { entries: body, next: body.length === PAGE_SIZE ? (body.at(-1)?.id ?? null) : null };
}
