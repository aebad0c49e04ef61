/** What an expression can read, depending on where it is in the workflow. */
import { isFields } from "../../api/values.ts";
import type { Analysis, TaskDetail } from "../analysis/analyze.ts";
import { optionOf } from "../fields.ts";
import { namesIn } from "../text/workflow.ts";

/** The place of an expression. */
export interface Site {
  task?: string;
  /** Before the task has items, in its action and input, after it has completed, or in the workflow's output. */
  stage: "before" | "action" | "after" | "output";
  /** Variables that the same transition has published before. */
  published?: string[];
}

/** Values from an execution. Where only the name of a field is known, its value is `undefined`. */
export interface Samples {
  context?: unknown;
  result?: unknown;
  item?: unknown;
}

/** A call of a workflow function, such as `ctx(host)`. */
export interface Reference {
  name: string;
  argument?: string;
  about: string;
  value?: unknown;
}

/** Returns an object whose fields are known, but not their values. */
export function shapeOf(names: string[]): Record<string, unknown> {
  return Object.fromEntries(names.map(name => [name, undefined]));
}

const EXECUTION = shapeOf(["action", "action_execution_id", "api_url", "pack", "user"]);

export function scopeOf(analysis: Analysis, site: Site, samples: Samples): Reference[] {
  const task = analysis.tasks.find(task => task.name === site.task);
  const ancestors = ancestorsOf(analysis, site.task);
  const isCleanup = analysis.tasks.some(
    ({ name, cleanup }) => cleanup && (name === site.task || ancestors.has(name)),
  );
  const seesAll = site.stage === "output" || isCleanup;
  const earlier = seesAll ? new Set(analysis.drawing.names) : ancestors;
  const origins = new Map<string, string>();
  for (const name of analysis.inputs) origins.set(name, "Workflow input");
  for (const name of analysis.vars) origins.set(name, "Workflow variable");
  for (const { name, data, transitions } of analysis.tasks.filter(task => earlier.has(task.name))) {
    transitions.forEach(({ targets }, index) => {
      const leadsHere = targets.some(target => target.name === site.task || earlier.has(target.name));
      const written: unknown = Array.isArray(data.next) && data.next[index];
      if (!isFields(written) || !(leadsHere || seesAll)) return;
      for (const variable of namesIn(written.publish)) origins.set(variable, `Published by ${name}`);
    });
  }
  for (const name of site.published ?? []) origins.set(name, "Published above");
  origins.set("st2", "This execution");
  const context: Record<string, unknown> = {
    st2: EXECUTION,
    ...(isFields(samples.context) ? samples.context : {}),
  };
  return [
    ...(task && site.stage === "action" ? itemsOf(task, samples.item) : []),
    ...(site.stage === "after"
      ? [{ name: "result", about: "Result of this task", value: samples.result }]
      : []),
    ...[...origins].map(([argument, about]) => ({ name: "ctx", argument, about, value: context[argument] })),
    ...(site.stage === "after" ? STATUS_TESTS : []),
    ...[...earlier].map(argument => ({ name: "task_status", argument, about: "Status of an earlier task" })),
    ...(isCleanup ? [OUTCOME] : []),
    { name: "st2kv", argument: "system.key", about: "Value of a datastore key" },
    { name: "config", argument: "key", about: "Value in the pack's configuration" },
    { name: "callback_url", argument: "done", about: "URL that sends this signal to core.wait" },
  ];
}

const OUTCOME: Reference = {
  name: "outcome",
  about: "How the workflow ended",
  value: shapeOf(["status", "errors", "tasks"]),
};

const STATUS_TESTS: Reference[] = [
  { name: "succeeded", about: "True if this task succeeded" },
  { name: "failed", about: "True if this task failed" },
  { name: "completed", about: "True if this task succeeded or failed" },
];

/** Returns the tasks from which transitions lead to this one, the nearest first. */
function ancestorsOf({ drawing }: Analysis, task: string | undefined): Set<string> {
  const sources = new Map<string | undefined, string[]>(drawing.edges.map(edge => [edge.to, []]));
  for (const { from, to } of drawing.edges) sources.get(to)?.push(from);
  const found = new Set(sources.get(task));
  for (const name of found) for (const source of sources.get(name) ?? []) found.add(source);
  return found;
}

function itemsOf(task: TaskDetail, item: unknown): Reference[] {
  const items = optionOf(task.data, ["with", "items"]);
  if (typeof items !== "string") return [];
  const about = "Current item";
  const names = /^([\w\s,]+)\sin\s/.exec(items)?.[1]?.match(/\w+/g);
  if (!names) return [{ name: "item", about, value: item }];
  return names.map((argument, index) => {
    return {
      name: "item",
      argument,
      about,
      value: names.length > 1 && Array.isArray(item) ? item[index] : item,
    };
  });
}
