import { expect, it } from "vitest";
import { CRON_TIMER, defaultTiming, type Timing, timerParameters, timingOf } from "./timing.ts";

it.each<[Partial<Timing>, object]>([
  [{ repeat: "minutes", minutes: "1" }, { minute: "*" }],
  [
    { repeat: "hours", hours: "6" },
    { hour: "*/6", minute: 0 },
  ],
  [{ time: "00:08" }, { hour: 0, minute: 8 }],
  [
    { repeat: "weekly", weekdays: ["mon", "sun"] },
    { day_of_week: "mon,sun", hour: 9, minute: 0 },
  ],
  [
    { repeat: "monthly", day: "last" },
    { day: "last", hour: 9, minute: 0 },
  ],
  [{ repeat: "crontab", crontab: "@daily" }, { crontab: "@daily" }],
])("writes %o and reads it back", (chosen, fields) => {
  const timing = { ...defaultTiming("Asia/Tokyo"), ...chosen };
  const parameters = timerParameters(timing);
  expect(parameters).toEqual({ ...fields, timezone: "Asia/Tokyo" });
  expect(timingOf({ type: CRON_TIMER, parameters }, "UTC")).toEqual(timing);
});

it.each([
  {},
  { minute: 5 },
  { hour: "9-17", minute: 0 },
  { hour: 3, minute: 0, month: 1 },
  { day_of_week: 0, hour: 3, minute: 0 },
])("doesn't read %o, which the form would change", parameters =>
  expect(timingOf({ type: CRON_TIMER, parameters }, "UTC")).toBeNull(),
);
