import { getWaits, type Wait } from "../api/executions.ts";
import { DEFAULT_POOL } from "../api/pools.ts";

/** Most executions that the server takes in one request. */
const MAX_IDS = 100;
/** Rows that appear together ask within this time, in milliseconds. */
const COLLECT_TIME = 20;

let open: { ids: string[]; answer: Promise<Record<string, Wait>> } | undefined;

function collect(): NonNullable<typeof open> {
  const ids: string[] = [];
  const answer = new Promise(resolve => setTimeout(resolve, COLLECT_TIME)).then(() => {
    if (open?.ids === ids) open = undefined;
    return getWaits(ids);
  });
  return { ids, answer };
}

/** Returns why an execution doesn't go on. The rows of a list share one request. */
export async function findWait(id: string): Promise<Wait | null> {
  if (!open || open.ids.length === MAX_IDS) open = collect();
  open.ids.push(id);
  return (await open.answer)[id] ?? null;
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
