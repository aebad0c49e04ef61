import type { RerunStart } from "../api/generated.ts";
import { taskTitle } from "./rerunChoices.ts";

/** A step with which a re-run starts. */
export interface PlannedStep {
  name: string;
  /** Such as `on web1, web2`; empty if the step has neither hosts nor items. */
  targets: string;
}

const MAX_NAMED = 30;

/** Groups the starts of a re-run by step. */
export function plannedSteps(starts: RerunStart[]): PlannedStep[] {
  const steps = new Map<string, RerunStart[]>();
  for (const start of starts) {
    const name = start.task ? taskTitle(start.task) : start.action;
    const group = steps.get(name) ?? [];
    group.push(start);
    steps.set(name, group);
  }
  return [...steps].map(([name, group]) => ({ name, targets: targetsOf(group) }));
}

function targetsOf(starts: RerunStart[]): string {
  const names = [...new Set(starts.flatMap(({ hosts, item }) => (hosts.length > 0 ? hosts : (item ?? []))))];
  const unnamed = starts.filter(
    ({ task, hosts, item }) => task?.includes("[") && !hosts.length && !item,
  ).length;
  if (names.length === 0) return unnamed > 0 ? `for ${unnamed} ${unnamed === 1 ? "item" : "items"}` : "";
  const more = Math.max(0, names.length - MAX_NAMED) + unnamed;
  const list =
    names.slice(0, MAX_NAMED).join(", ") + (more > 0 ? ` and ${more.toLocaleString("en")} more` : "");
  return `${starts.some(start => start.hosts.length > 0) ? "on" : "for"} ${list}`;
}
