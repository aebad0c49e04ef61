import type { EventFilter } from "../api/events.ts";
import { timeOf } from "../time/format.ts";

/** What the list of events has in its address. */
export interface EventsSearch {
  /** Ref of a trigger type. */
  type?: string;
  /** Ref of one trigger, such as a webhook or a timer. */
  trigger?: string;
  /** Text in the payload. */
  q?: string;
  /** Only events that the rules engine couldn't work on. */
  only?: "failed";
  /** Only earlier events: a span before now, such as `6h`, or a time in UTC. */
  until?: string;
}

export function parseEventsSearch({ type, trigger, q, only, until }: Record<string, unknown>): EventsSearch {
  return {
    ...(type ? { type: String(type) } : {}),
    ...(trigger ? { trigger: String(trigger) } : {}),
    ...(q ? { q: String(q) } : {}),
    ...(only === "failed" ? { only } : {}),
    ...(timeOf(String(until ?? ""), 0) === null ? {} : { until: String(until) }),
  };
}

export function toFilter({ type, trigger, q, only, until }: EventsSearch, now: number): EventFilter {
  return {
    type,
    trigger,
    text: q,
    onlyFailed: only === "failed",
    before: timeOf(until, now) ?? undefined,
  };
}
