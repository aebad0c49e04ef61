import type { EventRow } from "../api/events.ts";

const count = (number: number, one: string, many: string): string => `${number} ${number === 1 ? one : many}`;

/** Returns in words what rules made of an event. */
export function outcomeOf({ status, fired, failed, is_suppressed, is_deferred }: EventRow): string {
  if (status === "processing_failed") return "Not evaluated: a rule has an unknown operator";
  if (status !== "processed") return "Waiting for the rules engine";
  const parts = [
    ...(fired > 0 ? [count(fired, "execution", "executions")] : []),
    ...(failed > 0 ? [count(failed, "failure", "failures")] : []),
  ];
  if (parts.length > 0) return parts.join(", ") + (is_suppressed ? ", some suppressed" : "");
  if (is_deferred) return is_suppressed ? "Deferred, suppressed" : "Deferred";
  return is_suppressed ? "Suppressed" : "No rules fired";
}
