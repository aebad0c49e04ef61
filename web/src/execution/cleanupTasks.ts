import type { Graph } from "../api/workflow.ts";
import { CLEANUP_SECTIONS, type CleanupSection } from "../catalog/cleanup.ts";

/** Returns the section of each cleanup task, including those that the listed ones lead to. */
export function cleanupTasks(graph: Graph): Map<string, CleanupSection> {
  const found = new Map(
    CLEANUP_SECTIONS.flatMap(section => (graph[section] ?? []).map(name => [name, section] as const)),
  );
  const tasks = new Set(graph.nodes.filter(node => node.kind === "task").map(node => node.name));
  // The loop also visits what it adds.
  for (const [name, section] of found) {
    for (const { from, to } of graph.edges) if (from === name && tasks.has(to)) found.set(to, section);
  }
  return found;
}
