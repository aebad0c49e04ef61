import { queryOptions, useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { listTriggers, TIMERS, type Trigger } from "../api/events.ts";
import { every } from "../api/every.ts";
import { webhookUrlOf } from "../api/webhooks.ts";
import { scheduleOf } from "../rules/schedule.ts";

export const triggersQuery = queryOptions({
  queryKey: ["triggers"],
  queryFn: ({ signal }) => listTriggers(signal),
  refetchInterval: every(60_000),
});

/** Ref of a trigger that was created for a rule's parameters. */
const GENERATED = /\.[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/** Returns a name for people, such as `Webhook: alerts` or `Timer: every 5 minutes`. */
export function nameOf(trigger: Trigger): string {
  if (!GENERATED.test(trigger.ref)) return trigger.ref;
  const url = webhookUrlOf(trigger);
  if (url !== null) return `Webhook: ${url}`;
  return [TIMERS.has(trigger.type) ? "Timer" : trigger.type, scheduleOf(trigger)].filter(Boolean).join(": ");
}

/** Returns a function that names a trigger by its ref. A generated trigger is deleted with its last rule. */
export function useTriggerNames(): (ref: string) => string {
  const { data, isError } = useQuery(triggersQuery);
  return useMemo(() => {
    const names = new Map(data?.map(trigger => [trigger.ref, nameOf(trigger)]));
    const unknown = data ? "Deleted trigger" : "…";
    return ref => names.get(ref) ?? (GENERATED.test(ref) && !isError ? unknown : ref);
  }, [data, isError]);
}
