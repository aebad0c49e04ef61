import type { ClusterNode, ClusterStatus } from "../api/cluster.ts";
import type { Group } from "../api/status.ts";

export type NodeStatus = [group: Group, label: string, detail?: string];

export type Assignments = Pick<ClusterStatus, "duties" | "partitions">;

/** Returns the status of a node in words. */
export function statusOf(node: ClusterNode, assignments: Assignments): NodeStatus {
  if (!node.is_up) return ["failed", "Down"];
  if (node.is_draining && !node.cordon) return ["active", "Draining"];
  const missing = node.state?.dependencies.filter(dependency => !dependency.ready) ?? [];
  if (missing.length > 0) return ["failed", `Unavailable: ${missing.map(({ name }) => name).join(", ")}`];
  if (node.cordon) return drainProgress(node, assignments);
  return ["done", node.is_leader ? "Ready (leader)" : "Ready"];
}

/** Applies the same conditions as `squall cluster drain`. */
function drainProgress(node: ClusterNode, { duties, partitions }: Assignments): NodeStatus {
  const { name, state, cordon } = node;
  // An earlier report doesn't count the actions that the node has accepted since.
  if (!state || state.cordoned_at !== cordon?.at)
    return ["active", "Draining", "Waiting for the node to confirm"];
  if (state.running > 0) {
    return [
      "active",
      "Draining",
      `${state.running} ${state.running === 1 ? "action" : "actions"} still running`,
    ];
  }
  const held = duties.filter(duty => duty.holder === name);
  const sensors = partitions.filter(sensor => sensor.node === name);
  if (!node.is_draining || held.some(duty => duty.handing_to) || sensors.some(sensor => sensor.moves)) {
    return ["active", "Draining", "Handing over duties and sensors"];
  }
  return held.length + sensors.length > 0
    ? ["waiting", "Drained", "Keeps the duties and sensors that no other node can take"]
    : ["waiting", "Drained", "No work is left on this node"];
}

/** Returns `true` if the node starts new executions. Nodes of earlier releases don't report their slots. */
export function acceptsWork({ is_up, cordon, state }: ClusterNode): boolean {
  return is_up && !cordon && state?.slots !== 0;
}
