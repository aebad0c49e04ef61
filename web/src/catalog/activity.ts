import type { ActionCounts } from "../api/executions.ts";
import type { DailyCounts } from "../ui/ActivityBars.tsx";

export const DAYS = 7;
const DAY = 24 * 60 * 60 * 1000;

/** Returns how often each action has run on each of the last days, from the counts of all executions and of failed ones. */
export function activityOf(all: ActionCounts, failed: ActionCounts): Map<string, DailyCounts> {
  const activity = new Map<string, DailyCounts>();
  const add = (counts: ActionCounts, take: (days: DailyCounts, day: number, count: number) => void): void => {
    const end = Date.parse(counts.end);
    for (const bar of counts.bars) {
      const day = Math.max(0, DAYS - 1 - Math.floor((end - Date.parse(bar.start)) / DAY));
      for (const [action, count] of Object.entries(bar.counts)) {
        const days = activity.get(action) ?? { good: Array(DAYS).fill(0), failed: Array(DAYS).fill(0) };
        activity.set(action, days);
        take(days, day, count);
      }
    }
  };
  add(all, ({ good }, day, count) => {
    good[day] = (good[day] ?? 0) + count;
  });
  add(failed, ({ good, failed }, day, count) => {
    good[day] = Math.max(0, (good[day] ?? 0) - count);
    failed[day] = (failed[day] ?? 0) + count;
  });
  return activity;
}
