import type { ReactNode } from "react";
import type { Schedule } from "../api/schedules.ts";
import { clock } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { type Day, positionsOf, SLOTS, timeAt } from "./timeline.ts";

/** Labels that are closer to an end would be cut off. */
const MARGIN = 2;
/** Most jobs that a tooltip names. */
const MAX_NAMES = 10;

export function Hours({ day }: { day: Day }): ReactNode {
  return (
    <svg className="day-hours" aria-hidden="true">
      {day.hours
        .filter(([position]) => position >= MARGIN && position <= SLOTS - MARGIN)
        .map(([position, label]) => (
          <text key={position} x={`${(100 * position) / SLOTS}%`} y="12">
            {label}
          </text>
        ))}
    </svg>
  );
}

function Track({ day, label, children }: { day: Day; label: string; children: ReactNode }): ReactNode {
  return (
    <svg
      className="day-track"
      viewBox={`0 0 ${SLOTS} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label={label}
    >
      <path className="day-grid" d={day.hours.map(([position]) => `M${position} 0v1`).join("")} />
      {children}
    </svg>
  );
}

/** The times at which one job is due. */
export function JobDay({ job, day }: { job: Schedule; day: Day }): ReactNode {
  const positions = positionsOf(job, day);
  return (
    <Track day={day} label={`${positions.length > 0 ? "Due" : "Not due"} in the next 24 hours`}>
      <path d={positions.map(position => `M${position} .2h1v.6h-1z`).join("")} />
    </Track>
  );
}

/** The number of jobs that are due in each quarter of an hour. */
export function DayChart({ jobs, day }: { jobs: Schedule[]; day: Day }): ReactNode {
  const zone = useZone();
  const slots = Array.from({ length: SLOTS }, (_, position) => ({ position, refs: [] as string[] }));
  for (const job of jobs) for (const position of positionsOf(job, day)) slots[position]?.refs.push(job.ref);
  const busiest = slots.reduce((most, slot) => (slot.refs.length > most.refs.length ? slot : most));
  const most = busiest.refs.length;
  const time = (position: number): string => clock(timeAt(position, day), zone).slice(0, 5);
  return (
    <figure className="day-chart">
      <figcaption>
        <b>Next 24 hours</b>{" "}
        <span className="quiet-text">
          in {zone}. {most === 0 && "No job is due."}
          {most > 1 && `Busiest at ${time(busiest.position)}, with ${most.toLocaleString("en")} jobs.`}
        </span>
      </figcaption>
      <Track day={day} label="Jobs that are due in each quarter of an hour">
        {slots.map(({ position, refs }) => {
          if (refs.length === 0) return null;
          const height = Math.max(0.08, refs.length / most);
          const rest = refs.length > MAX_NAMES ? [`and ${refs.length - MAX_NAMES} more`] : [];
          return (
            <rect key={position} x={position + 0.1} y={1 - height} width={0.8} height={height}>
              <title>
                {[`${time(position)}–${time(position + 1)}`, ...refs.slice(0, MAX_NAMES), ...rest].join("\n")}
              </title>
            </rect>
          );
        })}
      </Track>
      <Hours day={day} />
    </figure>
  );
}
