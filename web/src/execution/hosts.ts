import { faultOf } from "../api/fault.ts";
import { toJson } from "../api/json.ts";
import { isFields } from "../api/values.ts";

export interface HostOutcome {
  name: string;
  status: "succeeded" | "failed" | "timeout";
  exitCode: number;
  /** Why it failed, or else the last line of its output. */
  summary: string;
}

/** Returns the hosts in the result of a remote action, the failed ones first; none for other results. */
export function hostsOf(result: unknown): HostOutcome[] {
  const hosts: HostOutcome[] = [];
  for (const [name, host] of Object.entries(isFields(result) ? result : {})) {
    if (!isFields(host) || typeof host.return_code !== "number") return [];
    const output = typeof host.stdout === "string" ? host.stdout : toJson(host.stdout ?? null);
    hosts.push({
      name,
      status: host.timeout ? "timeout" : host.failed ? "failed" : "succeeded",
      exitCode: host.return_code,
      summary: (host.failed ? faultOf(host)?.summary : output.trimEnd().split("\n").at(-1)) ?? "",
    });
  }
  return hosts.sort((a, b) => Number(a.status === "succeeded") - Number(b.status === "succeeded"));
}
