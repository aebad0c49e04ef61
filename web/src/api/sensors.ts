import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, requestAll } from "./request.ts";

export type Sensor = api.SensorType;

export type SensorState = api.SensorState;

/** What the node that runs a sensor has last said about it. */
export type SensorReport = api.SensorReport;

export function listSensors(signal?: AbortSignal): Promise<Sensor[]> {
  return requestAll("GET /api/v1/sensortypes", { signal });
}

export function listSensorReports(signal?: AbortSignal): Promise<SensorReport[]> {
  return request("GET /api/v1/sensor_states", { signal });
}

export async function switchSensor(ref: string, enabled: boolean): Promise<void> {
  await request("PUT /api/v1/sensortypes/{ref}", { path: { ref }, body: { enabled } });
}

export async function restartSensor(ref: string): Promise<void> {
  await request("POST /api/v1/sensortypes/{ref}/restart", { path: { ref }, body: {} });
}

export type SensorLine = api.SensorLine;

/** Returns the last lines that a sensor has printed; `null` if there is no such sensor. */
export async function getSensorOutput(ref: string, signal?: AbortSignal): Promise<SensorLine[] | null> {
  const answer = await orMissing(request("GET /api/v1/sensortypes/{ref}/output", { path: { ref }, signal }));
  return answer?.lines ?? null;
}
