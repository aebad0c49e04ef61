import type { Analysis, TaskDetail } from "../analysis/analyze.ts";
import type { Suggestion, Suggestions } from "../expressions/complete.ts";

const LISTS = ["steps", "on_failure", "finally"];
const STEP_KEYS =
  "name run action approve steps host sudo env files input if for_each batch max_failures retry timeout allow_failure";
const FILE_KEYS = "name description parameters steps on_failure finally timeout output";

interface Cursor {
  at: number;
  /** The line up to the cursor. */
  line: string;
  /** The key of the entry around the line. */
  within: string | undefined;
}

/** Returns what fits at a place in a list of steps. */
export async function suggestInSteps(
  { at, line, within }: Cursor,
  analysis: Analysis,
  parametersOf: (action: string) => Promise<Suggestion[]>,
): Promise<Suggestions | null> {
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
  const typed = /^[ -]*(\w*)$/.exec(line)?.[1];
  if (typed === undefined) return null;
  const { action, data } = begun.at(-1) ?? {};
  const keys =
    within === undefined
      ? FILE_KEYS
      : LISTS.includes(within)
        ? STEP_KEYS
        : within === "retry"
          ? "count delay"
          : null;
  const takesParameters = action && (within === "approve" || (within === "input" && data?.action));
  const options = takesParameters ? await parametersOf(action) : keys?.split(" ").map(label => ({ label }));
  return options
    ? { typed: typed.length, options: options.map(option => ({ ...option, label: `${option.label}: ` })) }
    : null;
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
