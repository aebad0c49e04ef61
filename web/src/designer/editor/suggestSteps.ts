import type { FileSchema } from "../../api/fileSchemas.ts";
import { CLEANUP_SECTIONS } from "../../catalog/cleanup.ts";
import type { Analysis, TaskDetail } from "../analysis/analyze.ts";
import type { Suggestion, Suggestions } from "../expressions/complete.ts";
import { keysBelow } from "./schemaKeys.ts";

const STEP_LISTS: string[] = ["steps", ...CLEANUP_SECTIONS];

interface Cursor {
  at: number;
  /** The line up to the cursor. */
  line: string;
  /** The keys of the entries around the line, the outermost first. */
  around: string[];
  /** The other keys of the line's mapping. */
  beside: string[];
}

/** What the node knows about steps. */
export interface StepSources {
  /** Returns the names of an action's parameters, each with what it is for. */
  parametersOf: (action: string) => Promise<Suggestion[]>;
  loadFileSchema: () => Promise<FileSchema>;
  /** Returns the paths of the files of the workflow's pack. */
  loadPackFiles: () => Promise<string[]>;
}

/** Returns what fits at a place in a list of steps. */
export async function suggestInSteps(
  cursor: Cursor,
  analysis: Analysis,
  { parametersOf, loadFileSchema, loadPackFiles }: StepSources,
): Promise<Suggestions | null> {
  const { at, line, around, beside } = cursor;
  const within = around.at(-1);
  if (within === "run" || /^[ -]*run:/.test(line)) return null;
  const begun = analysis.tasks.filter(step => step.from <= at);
  const path = /\{\{(?:(?!\}\}).)*?([\w.]*)$/.exec(line)?.[1]?.split(".");
  if (path) {
    const typed = path.pop() ?? "";
    const names = namesBelow(path, within === "output" ? begun : begun.slice(0, -1), analysis.inputs);
    return {
      typed: typed.length,
      following: 0,
      options: names.filter(name => name.startsWith(typed)).map(label => ({ label })),
    };
  }
  const file = typedFile(cursor);
  if (file !== undefined) {
    return { typed: file.length, options: (await loadPackFiles()).map(label => ({ label })) };
  }
  const typed = /^[ -]*(\w*)$/.exec(line)?.[1];
  if (typed === undefined) return null;
  const { action, data } = begun.at(-1) ?? {};
  const takesParameters = action && (within === "approve" || (within === "input" && data?.action));
  const options = takesParameters
    ? await parametersOf(action)
    : keysBelow(await loadFileSchema(), around, beside);
  return options.length > 0
    ? { typed: typed.length, options: options.map(option => ({ ...option, label: `${option.label}: ` })) }
    : null;
}

/** Returns the part of a path that is typed so far, if the cursor is at a value in a step's `files`. */
function typedFile({ line, around }: Cursor): string | undefined {
  const isInline = /\bfiles: *\{[^}]*$/.test(line.replace(/\{\{.*?\}\}/g, ""));
  if (!isInline && around.at(-1) !== "files") return undefined;
  const lists = isInline ? around : around.slice(0, -1);
  if (lists.length === 0 || !lists.every(key => STEP_LISTS.includes(key))) return undefined;
  return /\w: +["']?([\w./-]*)$/.exec(line)?.[1];
}

function namesBelow([root, name, ...rest]: string[], earlier: TaskDetail[], parameters: string[]): string[] {
  if (root === undefined) return [...parameters, "steps", "item", "config", "st2kv"];
  if (root !== "steps" || rest.length > 0) return [];
  if (name === undefined) return earlier.map(step => step.name);
  const data = earlier.find(step => step.name === name)?.data;
  if (!data) return [];
  if (data.for_each) return ["status", "results"];
  if (data.run) return ["stdout", "stderr", "return_code", "files", "status"];
  return data.steps ? ["status"] : ["result", "status"];
}
