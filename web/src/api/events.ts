import type * as api from "./generated.ts";
import { ApiError, OlderNodeError, request, requestAll, send } from "./request.ts";
import { address, type Body, type Query } from "./routes.ts";
import { type ObjectSchema, objectSchemaOf } from "./schemas.ts";

/** A kind of events. */
export interface TriggerType extends Omit<api.TriggerType, "payload_schema" | "parameters_schema"> {
  payload_schema: ObjectSchema;
  parameters_schema: ObjectSchema;
}

export async function listTriggerTypes(signal?: AbortSignal): Promise<TriggerType[]> {
  const types = await requestAll("GET /api/v1/triggertypes", { signal });
  return types.map(type => ({
    ...type,
    payload_schema: objectSchemaOf(type.payload_schema),
    parameters_schema: objectSchemaOf(type.parameters_schema),
  }));
}

/** A trigger type with parameters, to which events and rules belong. */
export type Trigger = Pick<api.Trigger, "ref" | "type" | "parameters">;

export function listTriggers(signal?: AbortSignal): Promise<Trigger[]> {
  return request("GET /api/v1/triggers", { signal });
}

/** A timer, and when it fires next: `null` after the last time. Nodes that are one release older don't tell. */
export type Timer = Trigger & Partial<Pick<api.Timer, "next_time">>;

/** Trigger types of timers. */
export const TIMERS: ReadonlySet<string> = new Set([
  "core.st2.IntervalTimer",
  "core.st2.DateTimer",
  "core.st2.CronTimer",
]);

export function listTimers(signal?: AbortSignal): Promise<Timer[]> {
  return request("GET /api/v1/timers", { signal });
}

/** Returns a trigger by its ref. One that has parameters exists only while a rule uses it: before, the ref is its type's. */
export async function getTrigger(ref: string, signal?: AbortSignal): Promise<Trigger> {
  try {
    return await request("GET /api/v1/triggers/{id}", { path: { id: ref }, signal });
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return { ref, type: ref, parameters: {} };
    throw error;
  }
}

/** Where an event is: `pending` and `processing` ones wait for the rules engine. */
export type EventStatus = Event["status"];

/** Nodes of earlier releases omit these. */
type FlowDecisions = Partial<Pick<api.TriggerInstanceRow, "is_suppressed" | "is_deferred">>;

/** An event in a list. */
export type EventRow = Omit<api.TriggerInstanceRow, keyof FlowDecisions> & FlowDecisions;

export interface EventFilter {
  trigger?: string | undefined;
  /** All triggers of a type. */
  type?: string | undefined;
  /** Text in the payload. */
  text?: string | undefined;
  /** Only those that the rules engine couldn't work on. */
  onlyFailed?: boolean | undefined;
  /** Only events before this time. */
  before?: number | undefined;
  /** Only so many of the latest events, instead of a page. */
  limit?: number;
}

export interface EventPage {
  rows: EventRow[];
  /** The `after` of the next page; `null` after the last. */
  next: string | null;
}

const LIST = "GET /api/v1/triggerinstances";
const PAGE_SIZE = 100;

function queryOf(filter: EventFilter, after?: string): Query<typeof LIST> {
  return {
    view: "row",
    limit: filter.limit ?? PAGE_SIZE,
    trigger: filter.trigger,
    trigger_type: filter.type,
    contains: filter.text,
    status: filter.onlyFailed ? "processing_failed" : undefined,
    timestamp_lt: filter.before === undefined ? undefined : new Date(filter.before).toISOString(),
    after,
  };
}

/** Returns the address of a list of events. */
export function eventsAddress(filter: EventFilter, after?: string): string {
  return address(LIST, { query: queryOf(filter, after) });
}

export async function listEvents(
  filter: EventFilter,
  after?: string,
  signal?: AbortSignal,
): Promise<EventPage> {
  const { body, headers } = await send(LIST, { query: queryOf(filter, after), signal });
  const rows = body.filter(event => "about" in event);
  if (rows.length < body.length) throw new OlderNodeError();
  const isFull = !filter.text && rows.length === PAGE_SIZE;
  return { rows, next: headers.get("X-Next") ?? (isFull ? (rows.at(-1)?.id ?? null) : null) };
}

/** Returns the number of events of a type since a moment. */
export async function countEvents(type: string, since: number, signal?: AbortSignal): Promise<number> {
  const query: Query<typeof LIST> = {
    trigger_type: type,
    timestamp_gt: new Date(since).toISOString(),
    limit: 1,
    include_attributes: ["id"],
  };
  return Number((await send(LIST, { query, signal })).headers.get("X-Total-Count"));
}

export type Event = api.TriggerInstance;

/** Returns the newest event of a trigger, or of a type; `null` if there is none. */
export async function latestEvent(
  { trigger, type }: EventFilter,
  signal?: AbortSignal,
): Promise<Event | null> {
  const [latest] = await request(LIST, { query: { trigger, trigger_type: type, limit: 1 }, signal });
  return latest && "payload" in latest ? latest : null;
}

export function getEvent(id: string, signal?: AbortSignal): Promise<Event> {
  return request("GET /api/v1/triggerinstances/{id}", { path: { id }, signal });
}

/** Sends a test event with a payload that the user wrote, once for the same `key`. */
export function sendEvent(trigger: string, payload: unknown, key: string): Promise<Event> {
  return request("POST /api/v1/triggerinstances", {
    written: { trigger, payload } satisfies Record<keyof Body<"POST /api/v1/triggerinstances">, unknown>,
    headers: { "Idempotency-Key": key },
  });
}

/** Sends an event again, with what it had, once for the same `key`. */
export async function sendAgain(id: string, key: string): Promise<void> {
  await request("POST /api/v1/triggerinstances/{id}/re_emit", {
    path: { id },
    body: {},
    headers: { "Idempotency-Key": key },
  });
}

/** What a rule did with an event. */
export type Enforcement = api.RuleEnforcementView;

export function enforcementsOf(event: string, signal?: AbortSignal): Promise<Enforcement[]> {
  return request("GET /api/v1/ruleenforcements/views", {
    query: { trigger_instance: event, limit: 100 },
    signal,
  });
}

/** Returns the latest enforcements of a rule, newest first. */
export function listEnforcements(
  rule: string,
  limit: number,
  signal?: AbortSignal,
): Promise<api.RuleEnforcement[]> {
  return request("GET /api/v1/ruleenforcements", { query: { rule_ref: rule, limit }, signal });
}

export const MAX_FAILED_ENFORCEMENTS = 100;

/** Returns the latest enforcements that have failed since a moment, newest first. */
export function listFailedEnforcements(since: number, signal?: AbortSignal): Promise<api.RuleEnforcement[]> {
  return request("GET /api/v1/ruleenforcements", {
    query: {
      status: "failed",
      enforced_at_gt: new Date(since).toISOString(),
      limit: MAX_FAILED_ENFORCEMENTS,
    },
    signal,
  });
}
