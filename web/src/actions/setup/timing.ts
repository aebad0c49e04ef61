/** The times of a schedule as its form has them, and as the parameters of a cron timer. */
import type { Rule } from "../../api/rules.ts";

export const CRON_TIMER = "core.st2.CronTimer";
export const WEEKDAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];

export const REPEATS = [
  ["minutes", "Every few minutes"],
  ["hours", "Every few hours"],
  ["daily", "Every day"],
  ["weekly", "Every week"],
  ["monthly", "Every month"],
  ["crontab", "Cron expression"],
] as const;

export interface Timing {
  repeat: (typeof REPEATS)[number][0];
  minutes: string;
  hours: string;
  /** `08:30`; empty while it is incomplete. */
  time: string;
  weekdays: string[];
  /** Day of the month, or `last`. */
  day: string;
  crontab: string;
  zone: string;
}

export function defaultTiming(zone: string): Timing {
  const weekdays = WEEKDAYS.slice(0, 5);
  return { repeat: "daily", minutes: "15", hours: "1", time: "09:00", weekdays, day: "1", crontab: "", zone };
}

export function timingErrors({
  repeat,
  time,
  weekdays,
  crontab,
}: Timing): Partial<Record<keyof Timing, string>> {
  return {
    ...(hasTime(repeat) && time === "" && { time: "Enter a time of day." }),
    ...(repeat === "weekly" && weekdays.length === 0 && { weekdays: "Select at least one day." }),
    ...(repeat === "crontab" &&
      crontab.trim() === "" && { crontab: "Enter an expression, such as 30 8 * * 1-5." }),
  };
}

export const hasTime = (repeat: Timing["repeat"]): boolean => ["daily", "weekly", "monthly"].includes(repeat);

export function timerParameters(timing: Timing): Record<string, unknown> {
  const [hour, minute] = timing.time.split(":").map(Number);
  const every = (count: string): string => (count === "1" ? "*" : `*/${count}`);
  const fields = {
    minutes: { minute: every(timing.minutes) },
    hours: { hour: every(timing.hours), minute: 0 },
    daily: { hour, minute },
    weekly: { day_of_week: WEEKDAYS.filter(day => timing.weekdays.includes(day)).join(","), hour, minute },
    monthly: { day: Number(timing.day) || timing.day, hour, minute },
    crontab: { crontab: timing.crontab.trim() },
  };
  return { ...fields[timing.repeat], timezone: timing.zone };
}

/** Reads a rule's trigger, apart from its options; `null` unless the form would write the same times back. */
export function timingOf({ type, parameters = {} }: Rule["trigger"], zone: string): Timing | null {
  if (type !== CRON_TIMER) return null;
  const {
    catch_up: _,
    daylight_saving: __,
    ...given
  }: Record<string, unknown> = { timezone: zone, ...parameters };
  const text = (name: string): string => String(given[name] ?? "");
  const step = (name: string): string => /^\*\/(\d+)$/.exec(text(name))?.[1] ?? "1";
  const time = `${text("hour").padStart(2, "0")}:${text("minute").padStart(2, "0")}`;
  const readings: Partial<Timing>[] = [
    { repeat: "minutes", minutes: step("minute") },
    { repeat: "hours", hours: step("hour") },
    { repeat: "daily", time },
    { repeat: "weekly", time, weekdays: text("day_of_week").split(",") },
    { repeat: "monthly", time, day: text("day") },
    { repeat: "crontab", crontab: text("crontab") },
  ];
  const isExact = (timing: Timing): boolean => {
    const written = timerParameters(timing);
    return Object.keys({ ...given, ...written }).every(name => String(written[name]) === String(given[name]));
  };
  return readings.map(reading => ({ ...defaultTiming(text("timezone")), ...reading })).find(isExact) ?? null;
}
