import type { Schedule, ScheduledRun } from "../api/schedules.ts";
import type { Group } from "../api/status.ts";

type Label = [word: string, group: Group];

export const STATES: Record<Schedule["state"], Label> = {
  failing: ["Failing", "failed"],
  late: ["Late", "waiting"],
  suspended: ["Suspended", "failed"],
  unstable: ["Unstable", "waiting"],
  ok: ["OK", "done"],
  scheduled: ["Scheduled", "stopped"],
  muted: ["Muted", "stopped"],
  ended: ["Ended", "stopped"],
  never: ["Never due", "stopped"],
  disabled: ["Disabled", "stopped"],
};

const OUTCOMES: Record<ScheduledRun["outcome"], Label> = {
  waiting: ["Waiting", "active"],
  running: ["Running", "active"],
  succeeded: ["Succeeded", "done"],
  failed: ["Failed", "failed"],
  not_started: ["Couldn't start", "failed"],
  canceled: ["Canceled", "stopped"],
  skipped: ["Skipped", "stopped"],
  missed: ["Missed", "waiting"],
  muted: ["Muted", "stopped"],
};

export function labelOf({ outcome, is_late }: ScheduledRun): Label {
  const [word, group] = OUTCOMES[outcome];
  return is_late && group !== "failed" ? [`${word}, late`, "waiting"] : [word, group];
}

/** Counts the worst kind of outcome: `2 of 20 failed`. */
export function summaryOf(runs: ScheduledRun[]): string {
  const kinds: [string, (run: ScheduledRun) => boolean][] = [
    ["failed", run => labelOf(run)[1] === "failed"],
    ["late", run => run.is_late],
    ["missed", run => run.outcome === "missed"],
    ["skipped", run => run.outcome === "skipped"],
    ["canceled", run => run.outcome === "canceled"],
    ["succeeded", run => run.outcome === "succeeded"],
    ["muted", run => run.outcome === "muted"],
  ];
  const worst = kinds.find(([, matches]) => runs.some(matches));
  return worst ? `${runs.filter(worst[1]).length} of ${runs.length} ${worst[0]}` : "In progress";
}
