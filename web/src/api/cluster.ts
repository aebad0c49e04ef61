import type * as api from "./generated.ts";
import { request } from "./request.ts";

/** The group of nodes, as the node that answers sees it. */
export type ClusterStatus = Pick<
  api.ClusterStatus,
  "leader" | "node" | "members" | "sessions" | "duties" | "partitions" | "trouble"
>;

/** Key of the query for the status, which the frame and the page of the cluster share. */
export const STATUS_KEY = ["cluster status"];

export function getClusterStatus(signal?: AbortSignal): Promise<ClusterStatus> {
  return request("GET /api/v1/cluster/status", { signal });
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

export type ClusterNode = api.ClusterNode;

export type NodeState = api.ReportedNodeState;

export function listNodes(signal?: AbortSignal): Promise<ClusterNode[]> {
  return request("GET /api/v1/cluster/nodes", { signal });
}

/** Whether the cluster can lose another machine. */
export type Redundancy = api.Redundancy;

export const REDUNDANCY_KEY = ["cluster redundancy"];

export function getRedundancy(signal?: AbortSignal): Promise<Redundancy> {
  return request("GET /api/v1/cluster/redundancy", { signal });
}

/** Executions that haven't completed. */
export type Work = api.ClusterWork;

export function getWork(signal?: AbortSignal): Promise<Work> {
  return request("GET /api/v1/cluster/work", { signal });
}

/** Makes another node the leader. */
export async function transferLeadership(to: string): Promise<void> {
  await request("POST /api/v1/cluster/transfer", { body: { to } });
}

/** Removes a node for good. */
export async function removeNode(name: string): Promise<void> {
  await request("DELETE /api/v1/cluster/members/{name}", { path: { name } });
}

/** Keeps new work from a node, or lets it accept work again. */
export async function setCordon(name: string, isCordoned: boolean): Promise<void> {
  if (isCordoned) await request("PUT /api/v1/cluster/members/{name}/cordon", { path: { name }, body: {} });
  else await request("DELETE /api/v1/cluster/members/{name}/cordon", { path: { name } });
}
