import type { Sensor, SensorReport, SensorState } from "../api/sensors.ts";
import type { Group } from "../api/status.ts";

/** What a sensor's state means, with the group whose colour it has. */
const WORDS: Record<SensorState, [Group, string]> = {
  idle: ["waiting", "Waiting for a node or rule"],
  starting: ["active", "Starting"],
  running: ["done", "Running"],
  failing: ["failed", "Polls are failing"],
  "backing-off": ["failed", "Restarting after failure"],
  exited: ["stopped", "Exited"],
  stopping: ["active", "Stopping"],
  deposed: ["waiting", "Moving to another node"],
  stopped: ["waiting", "Waiting for a node"],
};

/** Returns the state of a sensor in words. */
export function stateOf(sensor: Sensor, report: SensorReport | undefined): [Group, string] {
  if (!sensor.enabled) return ["stopped", "Disabled"];
  return report ? WORDS[report.state] : ["waiting", "Waiting for a node"];
}

/** Returns `true` if a sensor should run, but has failed, has exited or has no node. */
export function isDown(sensor: Sensor, report: SensorReport | undefined): boolean {
  return (
    sensor.enabled && (!report || ["failing", "backing-off", "exited", "stopped"].includes(report.state))
  );
}
