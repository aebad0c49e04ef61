import { isScalar, visit } from "yaml";
import { isFields } from "../../api/values.ts";
import { CLEANUP_SECTIONS, type CleanupSection } from "../../catalog/cleanup.ts";
import { applyChanges, type Change, EditRefused, inOrder } from "../../definitions/changes.ts";
import { type Path, rangeOf, Source } from "../../definitions/source.ts";
import {
  ANSWERED_NO,
  APPROVE,
  defaultWhen,
  delimit,
  dialectOf,
  isSameWhen,
  type Outcome,
  summarize,
} from "./conditions.ts";
import {
  COMMANDS,
  cleanupTargets,
  type Edge,
  type Target,
  type Task,
  type Transition,
  tasksOf,
} from "./workflow.ts";

/** Changes of a workflow's text, each computed from its syntax tree. */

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

/** Returns a new task. An approval gets a title, without which it can't run. */
function newTask(source: Source, action: string): Record<string, unknown> {
  if (action !== APPROVE) return { action };
  const workflow = delimit("ctx().st2.action", dialectOf(source.text));
  return { action, input: { title: `Continue with ${workflow}?` } };
}

function transitionsOf(source: Source, name: string): Transition[] {
  const task = tasksOf(source).find(task => task.name === name);
  if (!task) throw new EditRefused(`Task “${name}” doesn't exist.`);
  return task.transitions;
}

/** Adds a task, at the end or after another one that leads to it. */
export function addTask(
  source: Source,
  name: string,
  action: string,
  from?: string,
  outcome?: Outcome,
): Change[] {
  check(source, name);
  const task = source.set(["tasks", name], newTask(source, action), from);
  return inOrder(from ? [connect(source, from, name, outcome), task] : [task]);
}

/** Leads from a task to another one, on the default condition for an outcome. */
export function connect(source: Source, from: string, to: string, outcome: Outcome = "success"): Change {
  const transitions = transitionsOf(source, from);
  const when = defaultWhen(source.data(source.get(["tasks", from])), outcome, dialectOf(source.text));
  const alike = transitions.filter(transition => isSameWhen(transition.when, when));
  const next: Path = ["tasks", from, "next"];
  const [first] = alike;
  if (!first) return source.push(next, { when, do: to });
  for (const { targets } of alike) requireNew(targets, from, to);
  return addTarget(source, [...next, transitions.indexOf(first), "do"], first.targets, to);
}

/** Adds a target to an existing transition. */
export function extendTransition(source: Source, { from, transition, to }: Edge): Change {
  const targets = transitionsOf(source, from)[transition]?.targets ?? [];
  requireNew(targets, from, to);
  return addTarget(source, ["tasks", from, "next", transition, "do"], targets, to);
}

function requireNew(targets: Target[], from: string, to: string): void {
  if (targets.some(target => target.name === to))
    throw new EditRefused(`“${from}” already has a transition to “${to}”.`);
}

/** Leads an edge to another task. Its condition and what it publishes stay. */
export function reconnect(source: Source, edge: Edge, to: string): Change {
  const targets = transitionsOf(source, edge.from)[edge.transition]?.targets ?? [];
  const target = targets.find(target => target.name === edge.to);
  if (!target) throw new EditRefused(`“${edge.from}” has no transition to “${edge.to}”.`);
  requireNew(targets, edge.from, to);
  source.requireUnshared(["tasks", edge.from, "next", edge.transition, "do"]);
  return { from: target.from, to: target.to, insert: to };
}

/** Gives a task another action. Its input stays, and transitions that meant "go on" or "refused" still do. */
export function replaceAction(source: Source, name: string, action: string): Change[] {
  const path: Path = ["tasks", name];
  const dialect = dialectOf(source.text);
  const old = source.data(source.get(path));
  const fresh = newTask(source, action);
  if (!isFields(old) || Object.keys(old).length === 0) return [source.set(path, fresh)];
  const [before, after] = [old, { ...old, action }].map(task => defaultWhen(task, "success", dialect));
  const conditions = transitionsOf(source, name).flatMap(({ when }, index) => {
    const at = [...path, "next", index, "when"];
    if (before === after) return [];
    if (isSameWhen(when, before ?? null)) return [source.set(at, after)];
    const isRefusal = action === APPROVE && summarize(old, when).label === ANSWERED_NO;
    return isRefusal ? [source.set(at, defaultWhen(fresh, "failure", dialect))] : [];
  });
  const input = fresh.input && !old.input ? [source.set([...path, "input"], fresh.input, "action")] : [];
  return inOrder([source.set([...path, "action"], action), ...input, ...conditions]);
}

function addTarget(source: Source, path: Path, targets: Target[], name: string): Change {
  source.requireUnshared(path);
  const last = targets.at(-1);
  if (!last) return source.set(path, name);
  if (!isScalar(source.get(path))) return source.push(path, name);
  if (source.isInline(last.from))
    return source.set(path, [...targets.map(target => target.name), name].join(", "));
  return { from: last.to, to: last.to, insert: `, ${name}` };
}

/** Puts a new task between a task and one that it leads to. */
export function insertTask(source: Source, edge: Edge, name: string, action: string): Change[] {
  check(source, name);
  const task = newTask(source, action);
  const next = [{ when: defaultWhen(task, "success", dialectOf(source.text)), do: edge.to }];
  return inOrder([reconnect(source, edge, name), source.set(["tasks", name], { ...task, next }, edge.from)]);
}

/** Renames a task wherever the workflow names it: in transitions, and in expressions such as `task_status(name)`. */
export function renameTask(source: Source, name: string, to: string): Change[] {
  if (name === to) return [];
  check(source, to);
  const cleanup = CLEANUP_SECTIONS.flatMap(section => cleanupTargets(source, section));
  const targets = [...allTargets(tasksOf(source)), ...cleanup].filter(target => target.name === name);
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
  const call = new RegExp(
    `\\b(?:(?:task|task_status)\\(\\s*|outcome\\(\\)\\.tasks(?:\\.get\\(|[.[]))(?:\\\\?["']+)?(?=${name}\\b)`,
    "g",
  );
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
    ...CLEANUP_SECTIONS.flatMap(section => setCleanup(source, section, name, false)),
    ...others.flatMap(task => disconnectAll(source, task, target => target.name === name)),
  ]);
}

/** Adds a task to `on_failure` or `finally`, or removes it from there. */
export function setCleanup(
  source: Source,
  section: CleanupSection,
  name: string,
  isListed: boolean,
): Change[] {
  const targets = cleanupTargets(source, section);
  const isTask = (target: Target): boolean => target.name === name;
  if (targets.some(isTask) === isListed) return [];
  if (isListed) return [source.push([section], name)];
  return targets.every(isTask)
    ? [source.remove([section])]
    : removeTargets(source, [section], targets, isTask);
}

/** Removes an edge. Other transitions between the same tasks stay. */
export function disconnect(source: Source, { from, transition, to }: Edge): Change[] {
  const task = tasksOf(source).find(task => task.name === from);
  const removed = task?.transitions[transition]?.targets.filter(target => target.name === to) ?? [];
  return task ? inOrder(disconnectAll(source, task, target => removed.includes(target))) : [];
}

/** Moves one of a transition's targets to a copy of the transition, which becomes the task's last. */
export function separate(source: Source, edge: Edge): Change[] {
  const next: Path = ["tasks", edge.from, "next"];
  const transition = source.data(source.get([...next, edge.transition]));
  if (!isFields(transition)) throw new EditRefused(`“${edge.from}” has no transition to “${edge.to}”.`);
  source.requireUnshared([...next, edge.transition, "do"]);
  return inOrder([...disconnect(source, edge), source.push(next, { ...transition, do: edge.to })]);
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
