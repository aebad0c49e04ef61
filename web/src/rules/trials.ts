import { toJson } from "../api/json.ts";
import type { Trial } from "../api/rules.ts";
import { fieldOf } from "./criteria/criteria.ts";

export const VERDICTS: Record<Trial["result"], string> = {
  fires: "Fires",
  fails: "Fails",
  refuses: "No match",
  yields: "Skipped",
  suppressed: "Suppressed",
  deferred: "Deferred",
};

const MAX_VALUE = 60;

function short(value: unknown): string {
  const text = toJson(value ?? null);
  return text.length > MAX_VALUE ? `${text.slice(0, MAX_VALUE)}…` : text;
}

/** Returns in one line why an event doesn't run the action; empty if it does. */
export function whyNot({ result, reason, criteria }: Trial): string {
  if (result === "yields") return "Another rule matches, and this is a backstop rule.";
  if (reason) return reason.split("\n")[0] ?? "";
  const refused = criteria?.find(criterion => !criterion.matched);
  if (result !== "refuses" || !refused) return "";
  const field = fieldOf(refused.field);
  return refused.value === null ? `${field} is missing` : `${field} was ${short(refused.value)}`;
}

/** Returns how often each criterion was the first to refuse an event, by its field in the rule. */
export function refusalsOf(trials: Trial[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { result, criteria } of trials) {
    const refused = result === "refuses" && criteria?.find(criterion => !criterion.matched);
    if (refused) counts.set(refused.field, (counts.get(refused.field) ?? 0) + 1);
  }
  return counts;
}

/** `Would have fired for 3 of the last 50 events, and failed for 1.` */
export function summaryOf(trials: Trial[]): string {
  const count = (result: Trial["result"]): number => trials.filter(trial => trial.result === result).length;
  const [fires, fails] = [count("fires"), count("fails")];
  const events = trials.length === 1 ? "the last event" : `${fires} of the last ${trials.length} events`;
  const fired = trials.length === 1 && fires === 0 ? "Would not have fired" : "Would have fired";
  const held = (["suppressed", "deferred"] as const)
    .filter(count)
    .map(result => ` ${count(result)} ${result}.`);
  return `${fired} for ${events}${fails > 0 ? `, and failed for ${fails}` : ""}.${held.join("")}`;
}
