import { getWaits, type Wait } from "../api/executions.ts";
import { DEFAULT_POOL } from "../api/pools.ts";
import { batched } from "./batch.ts";

/** Rows that appear together ask within this time, in milliseconds. */
const COLLECT_TIME = 20;

const readWaits = batched(getWaits, COLLECT_TIME);

/** Returns why an execution doesn't go on. The rows of a list share one request. */
export async function findWait(id: string): Promise<Wait | null> {
  return (await readWaits(id))[id] ?? null;
}

/** Describes the wait for a free runner. */
export function runnerWaitText(pool: string | null | undefined): string {
  return pool && pool !== DEFAULT_POOL ? `Waiting for a runner in pool ${pool}` : "Waiting for a runner";
}

/** `2nd`, `11th`, `23rd`. */
export function ordinal(number: number): string {
  const endings = { one: "st", two: "nd", few: "rd", other: "th" } as Record<string, string>;
  return `${number}${endings[RULES.select(number)]}`;
}
const RULES = new Intl.PluralRules("en", { type: "ordinal" });
