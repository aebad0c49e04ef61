import type { Status } from "../status/status.ts";
import type { Health } from "./health.ts";
import { orMissing } from "./missing.ts";
import { request } from "./request.ts";

/** The group of nodes, as the node that answers sees it. */
export interface ClusterStatus {
  leader: string | null;
  /** The node that answers. */
  node: string;
  members: { name: string; address: string | null; voter: boolean; lag: number | null; reachable: boolean }[];
  sessions: { node: string; roles: string[]; suspended: boolean; draining: boolean }[];
  /** Work that one node does at a time. */
  duties: { duty: string; holder: string | null; handing_to: string | null }[];
  /** Sensors, each with its node. */
  partitions: { sensor: string; node: string | null }[];
  trouble: string | null;
}

/** Key of the query for the status, which the frame and the page of the cluster share. */
export const STATUS_KEY = ["cluster status"];

export function getClusterStatus(signal?: AbortSignal): Promise<ClusterStatus> {
  return request("/api/v1/cluster/status", { signal });
}

/**
 * Returns `true` if the node that answers has no leader that a majority follows. It goes on naming the last one, and the
 * sessions of that time.
 */
export function lacksMajority({ leader, node, members }: ClusterStatus): boolean {
  if (leader === null) return true;
  if (leader !== node) return members.some(({ name, reachable }) => name === leader && !reachable);
  const voters = members.filter(member => member.voter);
  return voters.length > 0 && 2 * voters.filter(voter => voter.reachable).length <= voters.length;
}

export interface ClusterNode {
  name: string;
  address: string | null;
  is_leader: boolean;
  is_voter: boolean;
  lag: number | null;
  is_up: boolean;
  is_draining: boolean;
  roles: string[] | null;
  /** `null` if the node hasn't told: older ones don't. */
  state: NodeState | null;
}

export interface NodeState {
  version: string;
  running: number;
  /** 0 if the node runs no actions. */
  slots: number;
  dependencies: Health["dependencies"];
  reported_at: string;
}

/** Returns all nodes. Those that are one release older say less about them. */
export async function listNodes(status: ClusterStatus, signal?: AbortSignal): Promise<ClusterNode[]> {
  const nodes = await orMissing(request<ClusterNode[]>("/api/v1/cluster/nodes", { signal }));
  return (
    nodes ??
    status.members.map(member => {
      const session = status.sessions.find(session => session.node === member.name);
      return {
        name: member.name,
        address: member.address,
        is_leader: status.leader === member.name,
        is_voter: member.voter,
        lag: member.lag,
        is_up: session !== undefined && !session.suspended,
        is_draining: session?.draining ?? false,
        roles: session?.roles ?? null,
        state: null,
      };
    })
  );
}

/** Executions that haven't completed. */
export interface Work {
  counts: Partial<Record<Status, number>>;
  /** The one that has waited longest for its start. */
  oldest: { id: string; action: string; status: Status; start_timestamp: string } | null;
}

export function getWork(signal?: AbortSignal): Promise<Work | null> {
  return orMissing(request("/api/v1/cluster/work", { signal }));
}

/** Makes another node the leader. */
export async function transferLeadership(to: string): Promise<void> {
  await request("/api/v1/cluster/transfer", { method: "POST", body: { to } });
}

/** Removes a node for good. */
export async function removeNode(name: string): Promise<void> {
  await request(`/api/v1/cluster/members/${encodeURIComponent(name)}`, { method: "DELETE" });
}
