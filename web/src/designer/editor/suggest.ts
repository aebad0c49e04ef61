import type { Text } from "@codemirror/state";
import type { ActionSummary } from "../../api/actions.ts";
import type { Analysis } from "../analysis/analyze.ts";
import { completeExpression, isInExpression, type Suggestions } from "../expressions/complete.ts";
import { type Site, scopeOf } from "../expressions/scope.ts";
import type { LoadSamples } from "../expressions/useSamples.ts";
import { COMMANDS } from "../text/workflow.ts";
import { type StepSources, suggestInSteps } from "./suggestSteps.ts";

export interface Known extends StepSources {
  loadActions: () => Promise<ActionSummary[]>;
  analysis: Analysis | null;
  loadSamples: LoadSamples;
}

const widthOf = (line: string): number => /^ *(?:- +)*/.exec(line)?.[0].length ?? 0;
const keyOf = (line: string): string | undefined => /^ *(?:- +)*["']?([\w-]+)["']?:/.exec(line)?.[1];

/** Returns the names of the entries around a place, the nearest first. Only the lines up to the last one asked for are read. */
export function* keysAround(text: Text, at: number): Generator<string> {
  const line = text.lineAt(at);
  let width = widthOf(text.sliceString(line.from, at));
  for (let number = line.number - 1; number > 0 && width > 0; number--) {
    const above = text.line(number).text;
    const aboveWidth = widthOf(above);
    const key = aboveWidth < width && keyOf(above);
    if (!key) continue;
    width = aboveWidth;
    yield key;
  }
}

/**
 * Returns the other keys of the mapping at a position. It scans lines, because the text isn't valid YAML while a key is
 * being typed.
 */
export function keysBeside(text: Text, at: number): string[] {
  const own = text.lineAt(at);
  const width = widthOf(text.sliceString(own.from, at));
  const isOutdented = (line: string): boolean => /^ *[^ #]/.test(line) && line.search(/[^ ]/) < width;
  // A dash before a key begins the mapping.
  let first = own.number;
  while (first > 1 && !isOutdented(text.line(first).text)) first--;
  let last = own.number;
  while (last < text.lines && !isOutdented(text.line(last + 1).text)) last++;
  const lines = [...text.iterLines(first, last + 1)].filter((_, index) => first + index !== own.number);
  return lines.flatMap(line => (widthOf(line) === width && keyOf(line)) || []);
}

function siteAt(text: Text, at: number): Site {
  const own = /^[ -]*(\w+):/.exec(text.lineAt(at).text)?.[1];
  const [root, task, field, inner] = [own, ...keysAround(text, at)].reverse();
  if (root !== "tasks") return { stage: root === "output" ? "output" : "before" };
  if (field === "next" || (field === "retry" && (inner === "when" || inner === "until")))
    return { task, stage: "after" };
  return { task, stage: field === "action" || field === "input" || field === "pool" ? "action" : "before" };
}

/** Returns what fits at a place in the text. */
export async function suggest(text: Text, at: number, known: Known): Promise<Suggestions | null> {
  const line = text.sliceString(text.lineAt(at).from, at);
  const match = (pattern: RegExp): string | undefined => pattern.exec(line)?.[1];
  const tasks = known.analysis?.tasks ?? [];

  if (known.analysis?.language === "steps" && !/^\s*action:/.test(line)) {
    const around = [...keysAround(text, at)].reverse();
    return suggestInSteps({ at, line, around, beside: keysBeside(text, at) }, known.analysis, known);
  }
  if (known.analysis && isInExpression(line)) {
    const site = siteAt(text, at);
    const samples = await known.loadSamples(tasks.find(task => task.name === site.task));
    const after = text.sliceString(at, text.lineAt(at).to);
    return completeExpression(line, after, scopeOf(known.analysis, site, samples));
  }

  const action = match(/^\s*action:\s*["']?([\w.-]*)$/);
  if (action !== undefined) {
    const actions = await known.loadActions();
    const options = actions.map(({ ref, description }) => ({ label: ref, detail: description ?? "" }));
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
