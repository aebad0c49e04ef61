import { isMap, isScalar, isSeq, type Node, Scalar } from "yaml";
import { isFields } from "../../api/values.ts";
import type { CleanupSection } from "../../catalog/cleanup.ts";
import { nameOf, rangeOf, type Source } from "../../definitions/source.ts";

/** A place in the text. */
export interface Place {
  from: number;
  to: number;
}

/** A task that a transition leads to. */
export interface Target extends Place {
  name: string;
}

export interface Transition {
  when: string | null;
  targets: Target[];
  /** Has nothing but a condition and targets. */
  isPlain: boolean;
}

export interface Task extends Place {
  name: string;
  action: string | null;
  transitions: Transition[];
}

/** What a transition can lead to besides tasks. */
export const COMMANDS = ["continue", "noop", "fail", "retry"];

/** Returns the tasks that `on_failure` or `finally` names. */
export function cleanupTargets(source: Source, section: CleanupSection): Target[] {
  return targetsOf(source, source.get([section]));
}

/** Returns the tasks in the order of the text. Parts that aren't as they should be are left out. */
export function tasksOf(source: Source): Task[] {
  const tasks = source.get(["tasks"]);
  return source.entries(tasks).map(([name, entry]) => {
    const [from] = rangeOf(entry.key);
    const value = source.resolve(entry.value);
    const action = source.resolve(fieldOf(source, value, "action"));
    const next = source.resolve(fieldOf(source, value, "next"));
    return {
      name,
      from,
      to: Math.max(rangeOf(entry.value)[1], rangeOf(entry.key)[1]),
      action: isScalar(action) ? String(action.value ?? "").split(" ", 1)[0] || null : null,
      transitions: isSeq(next) ? next.items.map(item => transitionOf(source, source.resolve(item))) : [],
    };
  });
}

/** Returns the value of an entry of a mapping. */
export function fieldOf(source: Source, map: unknown, name: string): unknown {
  return source.entries(map).find(([key]) => key === name)?.[1].value ?? null;
}

function transitionOf(source: Source, item: Node | null): Transition {
  const when = source.resolve(fieldOf(source, item, "when"));
  const names = source.entries(item).map(([name]) => name);
  return {
    when: isScalar(when) && when.value !== null ? String(when.value) : null,
    targets: targetsOf(source, source.resolve(fieldOf(source, item, "do"))),
    isPlain: names.every(name => name === "when" || name === "do"),
  };
}

/** Returns the names in a list, or in a text with commas. */
export function targetsOf(source: Source, node: Node | null): Target[] {
  if (isSeq(node)) return node.items.flatMap(item => targetsOf(source, source.resolve(item)));
  if (!isScalar(node) || typeof node.value !== "string") return [];
  const [from, to] = rangeOf(node);
  // The first line of a text of several lines only says how it is written.
  const isBlock = node.type === Scalar.BLOCK_FOLDED || node.type === Scalar.BLOCK_LITERAL;
  const start = isBlock ? source.text.indexOf("\n", from) : from;
  return [...source.text.slice(start, to).matchAll(/[^\s,"']+/g)].map(({ 0: name, index }) => ({
    name,
    from: start + index,
    to: start + index + name.length,
  }));
}

/** Returns the names in a list of names and mappings, or in a text such as `a=1 b=2`. */
export function namesIn(list: unknown): string[] {
  if (typeof list === "string")
    return list.replace(/<%.*?%>|\{\{.*?\}\}|".*?"|'.*?'/gs, " ").match(/\w+(?==)/g) ?? [];
  if (!Array.isArray(list)) return [];
  return list.flatMap(item => (isFields(item) ? Object.keys(item) : typeof item === "string" ? [item] : []));
}

/** One target of a transition. */
export interface Edge {
  from: string;
  /** Index in the task's `next`. */
  transition: number;
  to: string;
}

/** Returns the edges from tasks to tasks and commands, each once. A retry leads nowhere else, so it has none. */
export function edgesOf(tasks: Task[]): Edge[] {
  return tasks.flatMap(task =>
    task.transitions.flatMap(({ targets }, transition) =>
      [...new Set(targets.map(target => target.name))]
        .filter(to => to !== "retry")
        .map(to => ({ from: task.name, transition, to })),
    ),
  );
}

export function edgeId({ from, transition, to }: Edge): string {
  return `${from} ${transition} ${to}`;
}

/** Returns the place that an inspection names, such as `tasks.a.next[0].do`, or that of the nearest part around it. */
export function placeOf(source: Source, specPath: string | null): Place {
  let rest = specPath ?? "";
  let node = source.document.contents as Node | null;
  let place = { from: 0, to: 0 };
  while (rest) {
    const parent = source.resolve(node);
    const index = /^\[(\d+)\]\.?/.exec(rest);
    if (isSeq(parent) && index) {
      node = (parent.items[Number(index[1])] ?? null) as Node | null;
      rest = rest.slice(index[0].length);
      if (!node) break;
      place = placeIn(node);
      continue;
    }
    // Names may have dots.
    const entry = isMap(parent) && parent.items.find(entry => /^([.[]|$)/.test(after(rest, nameOf(entry))));
    if (!entry) break;
    rest = after(rest, nameOf(entry)).replace(/^\./, "");
    node = entry.value as Node | null;
    place = placeIn(entry.key);
  }
  // A value in one line is marked itself, and a longer part by its name.
  const { from, to } = placeIn(node);
  return isScalar(node) && to > from && !source.text.slice(from, to).includes("\n") ? { from, to } : place;
}

/** Returns what follows the beginning of a text; `-` if it begins otherwise. */
function after(text: string, beginning: string): string {
  return text.startsWith(beginning) ? text.slice(beginning.length) : "-";
}

function placeIn(node: unknown): Place {
  const [from, to] = rangeOf(node);
  return { from, to };
}
