import { isFields } from "../../api/values.ts";
import { CLEANUP_SECTIONS, type CleanupSection } from "../../catalog/cleanup.ts";
import { Source } from "../../definitions/source.ts";
import { type Dialect, dialectOf, responseFieldsOf } from "../text/conditions.ts";
import { chainTasksOf, type Language, languageOf, mistralTasksOf } from "../text/otherLanguages.ts";
import { stepsOf } from "../text/steps.ts";
import { cleanupTargets, namesIn, type Place, placeOf, type Task, tasksOf } from "../text/workflow.ts";
import { type Drawing, draw } from "./drawing.ts";

/** A task with all of its data. */
export interface TaskDetail extends Task {
  data: Record<string, unknown>;
  /** The list of cleanup tasks that names it. */
  cleanup?: CleanupSection;
  /** The nested list, if the step is part of that list's cleanup. */
  list?: string;
}

/** What is known of a text that is YAML. */
export interface Analysis {
  tasks: TaskDetail[];
  drawing: Drawing;
  /** Only graphs of Orquesta can be changed. */
  language: Language;
  dialect: Dialect;
  /** Names in the workflow's `input` and `vars`. */
  inputs: string[];
  vars: string[];
  timeouts: Record<"timeout" | "cleanup_timeout", unknown>;
  warnings: Problem[];
}

/** Something that is wrong with the text, and where. */
export interface Problem extends Place {
  message: string;
  /** The workflow can run nevertheless. */
  isWarning?: boolean;
  task?: string;
}

export type Analyzed = { analysis: Analysis; errors: [] } | { analysis: null; errors: Problem[] };

/** Reads a definition, and draws its tasks unless `before` is the same drawing. */
export function analyze(text: string, before?: Drawing): Analyzed {
  const source = new Source(text);
  if (source.errors.length > 0) return { analysis: null, errors: source.errors };
  try {
    return { analysis: describe(source, before), errors: [] };
  } catch (error) {
    // An alias without its anchor, or too many of them.
    return { analysis: null, errors: [{ message: String(error), from: 0, to: 0 }] };
  }
}

function describe(source: Source, before: Drawing | undefined): Analysis {
  const language = languageOf(source);
  if (language === "steps") return describeSteps(source, before);
  const found = { orquesta: tasksOf, chain: chainTasksOf, mistral: mistralTasksOf }[language](source);
  const entries = new Map(language === "orquesta" ? source.entries(source.get(["tasks"])) : []);
  const cleanup = new Map(
    CLEANUP_SECTIONS.flatMap(section =>
      cleanupTargets(source, section).map(({ name }) => [name, section] as const),
    ),
  );
  const tasks = found.map(task => {
    const data = source.data(entries.get(task.name)?.value);
    return { ...task, data: isFields(data) ? data : {}, cleanup: cleanup.get(task.name) };
  });
  const written = (key: string): unknown => source.data(source.get([key])) ?? undefined;
  const declared = (section: string): string[] => namesIn(written(section));
  return {
    tasks,
    drawing: draw(tasks, language, before),
    language,
    dialect: dialectOf(source.text),
    inputs: declared("input"),
    vars: declared("vars"),
    timeouts: { timeout: written("timeout"), cleanup_timeout: written("cleanup_timeout") },
    warnings: tasks.flatMap(task => unknownResponseFields(source, task)),
  };
}

function describeSteps(source: Source, before: Drawing | undefined): Analysis {
  const tasks = stepsOf(source);
  return {
    tasks,
    drawing: draw(tasks, "steps", before),
    language: "steps",
    dialect: "jinja",
    inputs: source.entries(source.get(["parameters"])).map(([name]) => name),
    vars: [],
    timeouts: { timeout: undefined, cleanup_timeout: undefined },
    warnings: [],
  };
}

/** Finds conditions on fields that a form doesn't have, as happens when the form is changed after connecting its task. */
function unknownResponseFields(source: Source, task: TaskDetail): Problem[] {
  const fields = responseFieldsOf(task.data);
  if (!fields) return [];
  return task.transitions.flatMap(({ when }, index) =>
    [...(when ?? "").matchAll(/result\(\)\.response\.(?:get\(["']([^"']+)|(\w+)\b(?!\())/g)]
      .map(found => found[1] ?? found[2] ?? "")
      .filter(name => !Object.hasOwn(fields, name))
      .map(name => ({
        ...placeOf(source, `tasks.${task.name}.next[${index}].when`),
        message: `The condition reads “${name}”, but the form has no such field.`,
        isWarning: true,
        task: task.name,
      })),
  );
}
