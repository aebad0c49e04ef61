import { isScalar, visit } from "yaml";
import { applyChanges, type Change, EditRefused, inOrder } from "./changes.ts";
import { type Path, rangeOf, Source } from "./source.ts";
import { COMMANDS, type Target, type Task, type Transition, tasksOf } from "./workflow.ts";

/** Changes of a workflow's text, each computed from its syntax tree. */

const SUCCEEDED = /^\s*(?:<%|\{\{)\s*succeeded\(\)\s*(?:%>|\}\})\s*$/;

/** Returns the condition of new transitions, in the language that the workflow uses. */
function whenSucceeded({ text }: Source): string {
  return text.includes("{{") && !text.includes("<%") ? "{{ succeeded() }}" : "<% succeeded() %>";
}

/** Returns why a task can't have this name; `null` if it can. */
export function nameFault(source: Source, name: string): string | null {
  if (!/^\w+$/.test(name)) return "Names can contain only letters, digits and underscores.";
  if (COMMANDS.includes(name)) return `“${name}” is a reserved name.`;
  return source.get(["tasks", name]) ? `Task “${name}” already exists.` : null;
}

/** Returns the name, with a number if a task has it already. */
export function freeName(source: Source, name: string): string {
  const taken = new Set(tasksOf(source).map(task => task.name));
  let free = name;
  for (let number = 2; taken.has(free) || COMMANDS.includes(free); number++) free = `${name}_${number}`;
  return free;
}

function check(source: Source, name: string): void {
  const fault = nameFault(source, name);
  if (fault) throw new EditRefused(fault);
}

/** Adds a task, at the end or after another one that leads to it. */
export function addTask(source: Source, name: string, action: string, from?: string): Change[] {
  check(source, name);
  const task = source.set(["tasks", name], { action }, from);
  return inOrder(from ? [connect(source, from, name), task] : [task]);
}

/** Leads from a task that has succeeded to another one. */
export function connect(source: Source, from: string, to: string): Change {
  const transitions = tasksOf(source).find(task => task.name === from)?.transitions ?? [];
  const index = transitions.findIndex(({ when }) => when !== null && SUCCEEDED.test(when));
  const next: Path = ["tasks", from, "next"];
  if (index < 0) return source.push(next, { when: whenSucceeded(source), do: to });
  const targets = transitions[index]?.targets ?? [];
  if (targets.some(target => target.name === to))
    throw new EditRefused(`“${from}” already has a transition to “${to}”.`);
  return addTarget(source, [...next, index, "do"], targets, to);
}

function addTarget(source: Source, path: Path, targets: Target[], name: string): Change {
  const last = targets.at(-1);
  if (!last) return source.set(path, name);
  if (!isScalar(source.get(path))) return source.push(path, name);
  if (source.isInline(last.from))
    return source.set(path, [...targets.map(target => target.name), name].join(", "));
  return { from: last.to, to: last.to, insert: `, ${name}` };
}

/** Puts a new task between a task and one that it leads to. */
export function insertTask(
  source: Source,
  edge: { from: string; to: string },
  name: string,
  action: string,
): Change[] {
  check(source, name);
  const transitions = tasksOf(source).find(task => task.name === edge.from)?.transitions ?? [];
  const target = transitions.flatMap(({ targets }) => targets).find(target => target.name === edge.to);
  if (!target) throw new EditRefused(`“${edge.from}” has no transition to “${edge.to}”.`);
  const next = [{ when: whenSucceeded(source), do: edge.to }];
  const task = source.set(["tasks", name], { action, next }, edge.from);
  return inOrder([{ from: target.from, to: target.to, insert: name }, task]);
}

/** Renames a task wherever the workflow names it: in transitions, and in expressions such as `task_status(name)`. */
export function renameTask(source: Source, name: string, to: string): Change[] {
  if (name === to) return [];
  check(source, to);
  const targets = allTargets(tasksOf(source)).filter(target => target.name === name);
  return inOrder([
    source.rename(["tasks", name], to),
    ...targets.map(({ from, to: end }) => ({ from, to: end, insert: to })),
    ...mentions(source, name).map(from => ({ from, to: from + name.length, insert: to })),
  ]);
}

function allTargets(tasks: Task[]): Target[] {
  return tasks.flatMap(task => task.transitions).flatMap(transition => transition.targets);
}

/** Returns where expressions call a function of the tasks with this name. */
function mentions(source: Source, name: string): number[] {
  const found: number[] = [];
  const call = new RegExp(`\\b(?:task|task_status)\\(\\s*(?:\\\\?["']+)?(?=${name}\\b)`, "g");
  visit(source.document, {
    Scalar(_, node) {
      const [from, to] = rangeOf(node);
      const text = source.text.slice(from, to);
      for (const expression of text.matchAll(/<%[\s\S]*?%>|\{\{[\s\S]*?\}\}|\{%[\s\S]*?%\}/g)) {
        for (const match of expression[0].matchAll(call)) {
          found.push(from + expression.index + match.index + match[0].length);
        }
      }
    },
  });
  return found;
}

/** Removes a task, and the transitions that do nothing but lead to it. */
export function removeTask(source: Source, name: string): Change[] {
  const others = tasksOf(source).filter(task => task.name !== name);
  return inOrder([
    source.remove(["tasks", name], 1),
    ...others.flatMap(task => disconnectAll(source, task, target => target.name === name)),
  ]);
}

/** Removes the way from a task to another one. */
export function disconnect(source: Source, from: string, to: string): Change[] {
  const task = tasksOf(source).find(task => task.name === from);
  return task ? inOrder(disconnectAll(source, task, target => target.name === to)) : [];
}

function disconnectAll(source: Source, task: Task, isRemoved: (target: Target) => boolean): Change[] {
  const next: Path = ["tasks", task.name, "next"];
  const isEnding = ({ targets, isPlain }: Transition): boolean =>
    isPlain && targets.length > 0 && targets.every(isRemoved);
  if (task.transitions.length > 0 && task.transitions.every(isEnding)) return [source.remove(next, 2)];
  return task.transitions.flatMap((transition, index) => {
    const { targets } = transition;
    if (!targets.some(isRemoved)) return [];
    if (isEnding(transition)) return [source.remove([...next, index])];
    const path = [...next, index, "do"];
    if (targets.every(isRemoved)) return [source.remove(path)];
    return removeTargets(source, path, targets, isRemoved);
  });
}

function removeTargets(
  source: Source,
  path: Path,
  targets: Target[],
  isRemoved: (target: Target) => boolean,
): Change[] {
  const isList = !isScalar(source.get(path));
  return targets.flatMap((target, index) => {
    if (!isRemoved(target)) return [];
    if (isList) return [source.remove([...path, index])];
    const after = targets[index + 1];
    const before = targets[index - 1];
    if (after) return [{ from: target.from, to: after.from, insert: "" }];
    return before ? [{ from: before.to, to: target.to, insert: "" }] : [];
  });
}

/** Returns a task as YAML, for the clipboard. */
export function copyTask(source: Source, name: string): string {
  return source.lines(["tasks", name]);
}

/** Adds copied tasks. Those whose names are taken get others, also where the copied tasks name them. */
export function pasteTasks(source: Source, yaml: string, after?: string): Change[] {
  const lines = dedent(yaml);
  let copied = new Source(`tasks:\n${lines.replace(/^(?!$)/gm, "  ")}`);
  const names = tasksOf(copied).map(task => task.name);
  const isWorkflow = names.length > 0 && copied.errors.length === 0;
  if (!isWorkflow || names.some(name => !/^\w+$/.test(name))) {
    throw new EditRefused("The clipboard doesn't contain YAML tasks.");
  }
  for (const name of names) {
    const free = freeName(source, name);
    if (free !== name) copied = new Source(applyChanges(copied.text, renameTask(copied, name, free)));
  }
  return [source.addLines(["tasks"], dedent(copied.text.slice("tasks:\n".length)), after)];
}

/** Removes the blanks that all lines begin with. */
function dedent(text: string): string {
  const blanks = text.split("\n").filter(line => line.trim() !== "");
  const width = Math.min(...blanks.map(line => line.length - line.trimStart().length));
  const lines = text.replace(new RegExp(`^ {${Number.isFinite(width) ? width : 0}}`, "gm"), "").trimEnd();
  return `${lines}\n`;
}
