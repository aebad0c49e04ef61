import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { ApiError } from "../../api/request.ts";
import { tryRule } from "../../api/rules.ts";
import { useCan } from "../../permissions.ts";
import { clock, date } from "../../time/format.ts";
import { zones } from "../../time/zone.ts";
import { useSettled } from "../../ui/useSettled.ts";
import { Input } from "./inputs.tsx";
import {
  CRON_TIMER,
  hasTime,
  REPEATS,
  type Timing,
  timerParameters,
  timingErrors,
  WEEKDAYS,
} from "./timing.ts";

const steps = (unit: string, counts: number[]) =>
  counts.map(count => [String(count), `${count} ${unit}${count === 1 ? "" : "s"}`] as const);

// Only divisors of an hour or a day give even intervals.
const MINUTES = steps("minute", [1, 2, 5, 10, 15, 20, 30]);
const HOURS = steps("hour", [1, 2, 3, 4, 6, 8, 12]);
const DAYS = [...Array.from({ length: 31 }, (_, index) => String(index + 1)), ["last", "Last day"] as const];
const SHOWN_RUNS = 3;

interface Props {
  /** The pack of the rule. */
  pack: string;
  timing: Timing;
  onChange: (changed: Partial<Timing>) => void;
}

/** When a schedule runs, with the next times as the server computes them. */
export function TimingFields({ pack, timing, onChange }: Props): ReactNode {
  const { repeat, weekdays } = timing;
  const { times, rejection } = useNextRuns(pack, timing);
  const errors = { [repeat === "crontab" ? "crontab" : "zone"]: rejection, ...timingErrors(timing) };
  const bind = (name: Exclude<keyof Timing, "weekdays">) => ({
    value: timing[name],
    error: errors[name],
    onChange: (value: string) => onChange({ [name]: value }),
  });
  const toggle = (day: string): void =>
    onChange({
      weekdays: weekdays.includes(day) ? weekdays.filter(other => other !== day) : [...weekdays, day],
    });
  return (
    <>
      <div className="side-by-side">
        <Input label="Repeat" options={REPEATS} {...bind("repeat")} />
        {repeat === "minutes" && <Input label="Every" options={MINUTES} {...bind("minutes")} />}
        {repeat === "hours" && <Input label="Every" options={HOURS} {...bind("hours")} />}
        {repeat === "monthly" && (
          <Input
            label="Day"
            options={DAYS}
            hint={Number(timing.day) > 28 ? "Months without this day are skipped." : undefined}
            {...bind("day")}
          />
        )}
        {hasTime(repeat) && <Input label="Time" type="time" {...bind("time")} />}
        <Input label="Time zone" options={zones()} {...bind("zone")} />
      </div>
      {repeat === "crontab" && (
        <Input
          label="Expression"
          hint="Minute, hour, day, month and weekday, as in a crontab."
          {...bind("crontab")}
        />
      )}
      {repeat === "weekly" && (
        <fieldset className="weekdays" aria-label="Days">
          {WEEKDAYS.map(day => (
            <label key={day}>
              <input
                type="checkbox"
                className="switch"
                checked={weekdays.includes(day)}
                aria-invalid={weekdays.length === 0}
                onChange={() => toggle(day)}
              />
              {day.charAt(0).toUpperCase() + day.slice(1)}
            </label>
          ))}
          {errors.weekdays && <small role="alert">{errors.weekdays}</small>}
        </fieldset>
      )}
      {times && (
        <div className="hint">
          <b>Next runs</b>
          <ul className="next-runs" aria-label="Next runs">
            {[...new Set(times)].map(time => (
              <li key={time}>{time}</li>
            ))}
          </ul>
        </div>
      )}
    </>
  );
}

function useNextRuns(pack: string, timing: Timing): { times?: string[]; rejection?: string } {
  const settled = { ...timing, crontab: useSettled(timing.crontab) };
  const isComplete = Object.keys(timingErrors(settled)).length === 0;
  const trigger = { type: CRON_TIMER, parameters: timerParameters(settled) };
  const { data, error } = useQuery({
    queryKey: ["next runs", pack, trigger],
    queryFn: async ({ signal }) => {
      const rule = { pack, name: "new", enabled: true, trigger, criteria: {}, action: { ref: "" } };
      const times = (await tryRule(rule, 1, signal)).next_times ?? [];
      return times.slice(0, SHOWN_RUNS).map(time => describeRun(Date.parse(time), timing.zone));
    },
    enabled: useCan("trigger_list") === true && isComplete,
    placeholderData: keepPreviousData,
  });
  const isRejected = error instanceof ApiError && error.status === 400 && settled.crontab === timing.crontab;
  return isRejected ? { rejection: error.message } : { times: isComplete ? data : undefined };
}

/** `Thu 2026-12-24 14:02`, in the zone. */
function describeRun(at: number, zone: string): string {
  const weekday = new Date(at).toLocaleDateString("en", { weekday: "short", timeZone: zone });
  return `${weekday} ${date(at, zone)} ${clock(at, zone).slice(0, 5)}`;
}
