import type { Text } from "@codemirror/state";
import type { ActionSummary } from "../../api/actions.ts";
import type { Analysis } from "../analysis/analyze.ts";
import { COMMANDS } from "../text/workflow.ts";

/** What can be typed at a place in the text. */
export interface Suggestions {
  /** Number of characters before the cursor that a choice replaces. */
  typed: number;
  options: { label: string; detail?: string }[];
}

export interface Known {
  actions: ActionSummary[];
  analysis: Analysis | null;
  /** Returns the names of an action's parameters, each with what it is for. */
  parametersOf: (action: string) => Promise<{ label: string; detail?: string }[]>;
}

/** Functions of YAQL and Jinja in workflows. */
const FUNCTIONS = [
  { label: "ctx()", detail: "workflow variables" },
  { label: "result()", detail: "result of the completed task" },
  { label: "succeeded()", detail: "true if the task succeeded" },
  { label: "failed()", detail: "true if the task failed" },
  { label: "completed()", detail: "true if the task succeeded or failed" },
  { label: "item()", detail: "current item of “with”" },
  { label: "task_status()", detail: "status of another task" },
  { label: "st2kv()", detail: "value of a datastore key" },
];

const widthOf = (line: string): number => /^ *(?:- +)*/.exec(line)?.[0].length ?? 0;

/** Returns the names of the entries around a place, the nearest first. Only the lines up to the last one asked for are read. */
export function* keysAround(text: Text, at: number): Generator<string> {
  const line = text.lineAt(at);
  let width = widthOf(text.sliceString(line.from, at));
  for (let number = line.number - 1; number > 0 && width > 0; number--) {
    const above = text.line(number).text;
    const aboveWidth = widthOf(above);
    const key = aboveWidth < width && /^ *(?:- +)*["']?([\w-]+)["']?:/.exec(above)?.[1];
    if (!key) continue;
    width = aboveWidth;
    yield key;
  }
}

/** Returns what fits at a place in the text. */
export async function suggest(text: Text, at: number, known: Known): Promise<Suggestions | null> {
  const line = text.sliceString(text.lineAt(at).from, at);
  const match = (pattern: RegExp): string | undefined => pattern.exec(line)?.[1];
  const tasks = known.analysis?.tasks ?? [];

  const variable = match(/(?:<%|\{\{)(?:(?!%>|\}\}).)*\bctx\((?:\)\.)?["']?(\w*)$/);
  if (variable !== undefined) {
    return { typed: variable.length, options: (known.analysis?.variables ?? []).map(label => ({ label })) };
  }
  const word = match(/(?:<%|\{\{)(?:(?!%>|\}\}).)*?(\w*)$/);
  if (word !== undefined) return { typed: word.length, options: FUNCTIONS };

  const action = match(/^\s*action:\s*["']?([\w.-]*)$/);
  if (action !== undefined) {
    const options = known.actions.map(({ ref, description }) => ({ label: ref, detail: description ?? "" }));
    return { typed: action.length, options };
  }
  const [nearest] = keysAround(text, at);
  const target =
    match(/\bdo:\s*(?:.*[,[\s])?["']?(\w*)$/) ?? (nearest === "do" ? match(/-\s+["']?(\w*)$/) : undefined);
  if (target !== undefined) {
    const labels = [...tasks.map(task => task.name), ...COMMANDS];
    return { typed: target.length, options: labels.map(label => ({ label })) };
  }
  const parameter = match(/^\s+(\w*)$/);
  if (nearest !== "input" || parameter === undefined) return null;
  const [, name, root] = keysAround(text, at);
  const task = tasks.find(task => task.name === name);
  if (root !== "tasks" || !task?.action) return null;
  const parameters = await known.parametersOf(task.action);
  return {
    typed: parameter.length,
    options: parameters.map(({ label, ...rest }) => ({ label: `${label}: `, ...rest })),
  };
}
