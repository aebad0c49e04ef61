import type { Status } from "./generated.ts";

export type { Status };

/** The statuses of an execution, in groups that share a colour. */
export const GROUPS = {
  done: ["succeeded"],
  failed: ["failed", "timeout", "abandoned"],
  active: ["running", "canceling", "pausing", "resuming"],
  waiting: ["requested", "scheduled", "delayed"],
  asking: ["pending", "paused"],
  stopped: ["canceled"],
} as const satisfies Record<string, Status[]>;

export type Group = keyof typeof GROUPS;

const GROUP_OF = new Map<string, Group>(
  Object.entries(GROUPS).flatMap(([group, statuses]) =>
    statuses.map(status => [status, group as Group] as const),
  ),
);

export const STATUSES = [...GROUP_OF.keys()] as Status[];

export function isStatus(text: string): text is Status {
  return GROUP_OF.has(text);
}

export function groupOf(status: Status): Group {
  return GROUP_OF.get(status) ?? "waiting";
}

export function isCompleted(status: Status): boolean {
  return ["done", "failed", "stopped"].includes(groupOf(status));
}

export function isFailed(status: Status): boolean {
  return groupOf(status) === "failed";
}

/** Returns `true` if the server cancels an execution with this status. An inquiry ends with its workflow. */
export function isCancelable(status: Status): boolean {
  return !isCompleted(status) && status !== "canceling" && status !== "pending";
}

/** The status as a person says it. */
const WORDS: Record<Status, string> = {
  succeeded: "Succeeded",
  failed: "Failed",
  timeout: "Timed out",
  abandoned: "Abandoned",
  running: "Running",
  canceling: "Canceling",
  pausing: "Pausing",
  resuming: "Resuming",
  requested: "Requested",
  scheduled: "Scheduled",
  delayed: "Delayed",
  pending: "Needs approval",
  paused: "Paused",
  canceled: "Canceled",
};

export function wordFor(status: Status): string {
  return WORDS[status];
}
