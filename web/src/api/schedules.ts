/** Scheduled jobs: the rules of timers. */
import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

export type Schedule = api.Schedule;
export type ScheduledRun = api.ScheduledRun;

/** Returns all schedules, or those of an action; `null` from an older node. */
export function listSchedules(action: string | undefined, signal?: AbortSignal): Promise<Schedule[] | null> {
  return orMissing(request("GET /api/v1/schedules", { query: { action }, signal }));
}

export function runSchedule(ref: string): Promise<api.ScheduleStart> {
  return request("POST /api/v1/schedules/{ref}/run", { path: { ref } });
}
