/** Scheduled jobs: the rules of timers. */
import type * as api from "./generated.ts";
import { request } from "./request.ts";

export type Schedule = api.Schedule;
export type ScheduledRun = api.ScheduledRun;

/** Returns all schedules, or those of an action. */
export function listSchedules(action: string | undefined, signal?: AbortSignal): Promise<Schedule[]> {
  return request("GET /api/v1/schedules", { query: { action }, signal });
}

export function runSchedule(ref: string): Promise<api.ScheduleStart> {
  return request("POST /api/v1/schedules/{ref}/run", { path: { ref } });
}
