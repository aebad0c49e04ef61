/** Positions on the timeline, which has a slot for each quarter of an hour. */
import type { Schedule } from "../api/schedules.ts";
import { clock } from "../time/format.ts";

const SLOT = 15 * 60 * 1000;
/** 24 hours begin and end in the middle of a slot. */
export const SLOTS = 97;

export const slotOf = (at: number): number => Math.floor(at / SLOT);

export interface Day {
  /** The slot of the present time. */
  first: number;
  /** Every sixth hour in the user's time zone, with its position. */
  hours: [position: number, label: string][];
}

export function dayFrom(first: number, zone: string): Day {
  const slots = Array.from({ length: SLOTS }, (_, position): [number, string] => [
    position,
    clock((first + position) * SLOT, zone).slice(0, 5),
  ]);
  return { first, hours: slots.filter(([, label]) => /^(00|06|12|18):00$/.test(label)) };
}

/** Returns the positions at which a job is due. */
export function positionsOf(job: Pick<Schedule, "next_time" | "upcoming">, day: Day): number[] {
  const next = Date.parse(job.next_time ?? "");
  const positions = job.upcoming.map(seconds => slotOf(next + seconds * 1000) - day.first);
  return positions.filter(position => position >= 0 && position < SLOTS);
}

export const timeAt = (position: number, day: Day): number => (day.first + position) * SLOT;
