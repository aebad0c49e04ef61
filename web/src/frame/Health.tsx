import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import {
  getClusterStatus,
  getRedundancy,
  lacksMajority,
  REDUNDANCY_KEY,
  STATUS_KEY,
} from "../api/cluster.ts";
import { every } from "../api/every.ts";
import { readHealth } from "../api/health.ts";
import { isStalled } from "../api/pools.ts";
import type { Group } from "../api/status.ts";
import { useBrokenSince } from "../live/live.ts";
import { usePools } from "../pools/usePools.ts";
import { clock } from "../time/format.ts";
import { useZone } from "../time/zone.ts";

const CHECK_INTERVAL = 30_000;
/** The same while something is wrong. */
const RECHECK_INTERVAL = 3000;

/** One word about the system: whether the page follows it, and whether something is missing. The cluster's page says more. */
export function Health(): ReactNode {
  const brokenSince = useBrokenSince();
  const zone = useZone();
  const { data, isError } = useQuery({
    queryKey: ["health"],
    queryFn: ({ signal }) => readHealth(signal),
    refetchInterval: ({ state }) =>
      state.error || state.data?.ready === false ? RECHECK_INTERVAL : CHECK_INTERVAL,
  });
  const { data: status } = useQuery({
    queryKey: STATUS_KEY,
    queryFn: ({ signal }) => getClusterStatus(signal),
    refetchInterval: every(CHECK_INTERVAL),
  });
  const { data: redundancy } = useQuery({
    queryKey: REDUNDANCY_KEY,
    queryFn: ({ signal }) => getRedundancy(signal),
    refetchInterval: every(CHECK_INTERVAL),
    enabled: (status?.members.length ?? 0) > 1,
  });
  const down = status?.members.find(
    ({ name }) => !status.sessions.some(one => one.node === name && !one.suspended),
  );
  const stalled = usePools(CHECK_INTERVAL).data?.find(isStalled);
  const missing = data?.dependencies.filter(dependency => !dependency.ready) ?? [];
  const describe = (): [Group, string] => {
    if (brokenSince !== null) return ["waiting", `Reconnecting. Last updated ${clock(brokenSince, zone)}`];
    if (isError) return ["failed", "No node is reachable"];
    if (missing.length > 0) return ["failed", `${missing.map(({ name }) => name).join(", ")} unavailable`];
    if (status && lacksMajority(status)) return ["failed", "No leader"];
    if (down) return ["failed", `${down.name} is down`];
    const draining = status?.sessions.find(session => session.draining);
    if (draining) return ["waiting", `${draining.node} is in maintenance`];
    if (stalled) return ["failed", `Pool ${stalled.name} has no runners`];
    const warning = data?.dependencies.find(dependency => dependency.warning)?.warning;
    if (warning) return ["waiting", warning.title];
    if (redundancy?.state === "lost") return ["waiting", "Redundancy lost"];
    return ["done", "Healthy"];
  };
  const [group, word] = describe();
  const detail = data?.dependencies.map(({ name, detail }) => `${name}: ${detail}`).join("\n");
  return (
    <p role="status">
      <Link className="health" to="/cluster" data-group={group} title={detail}>
        <span aria-hidden="true" />
        <b>{word}</b>
      </Link>
    </p>
  );
}
