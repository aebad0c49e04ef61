import { isSeq } from "yaml";
import { isFields } from "../../api/values.ts";
import { CLEANUP_SECTIONS, type CleanupSection } from "../../catalog/cleanup.ts";
import { rangeOf, type Source } from "../../definitions/source.ts";
import { fieldOf, type Task } from "./workflow.ts";

/** A step, drawn as a task. */
export interface Step extends Task {
  data: Record<string, unknown>;
  /** Set for the first step of a cleanup. */
  cleanup?: CleanupSection;
  /** The nested list, if the step is part of that list's cleanup. */
  list?: string;
  /** The section of that cleanup. */
  section?: CleanupSection;
}

/** Returns the steps in the order in which they run. A nested list and its cleanup follow the step around them. */
export function stepsOf(source: Source): Step[] {
  return [undefined, ...CLEANUP_SECTIONS].flatMap(cleanup =>
    listOf(source, source.get([cleanup ?? "steps"]), true).map((step, at, all) => {
      // The cleanup of a nested list is a chain of its own, like that of the file.
      const next = all
        .slice(at + 1)
        .find(later => later.list === step.list && later.section === step.section);
      const when = step.data.allow_failure === true ? "completed" : "succeeded";
      const transitions = next
        ? [{ when, targets: [{ name: next.name, from: next.from, to: next.to }], isPlain: true }]
        : [];
      return { ...step, transitions, cleanup: at === 0 ? cleanup : step.cleanup };
    }),
  );
}

function listOf(source: Source, list: unknown, canNest: boolean): Step[] {
  return (isSeq(list) ? list.items : []).flatMap(item => {
    const data = source.data(item);
    if (!isFields(data) || typeof data.name !== "string") return [];
    const [from, to] = rangeOf(item);
    const items = data.for_each ? { with: { items: data.for_each, batch: data.batch } } : {};
    const step = {
      name: data.name,
      action: describe(data),
      from,
      to,
      transitions: [],
      data: { ...data, ...items },
    };
    if (!canNest) return [step];
    const nested = (key: string) => listOf(source, fieldOf(source, item, key), false);
    const cleanups = CLEANUP_SECTIONS.flatMap(section =>
      nested(section).map((inner, at) => ({
        ...inner,
        list: step.name,
        section,
        cleanup: at === 0 ? section : undefined,
      })),
    );
    return [step, ...nested("steps"), ...cleanups];
  });
}

function describe({ action, host, steps, ...others }: Record<string, unknown>): string {
  if (typeof action === "string") return action;
  if ("approve" in others) return "core.approve";
  if (Array.isArray(steps))
    return steps.length === 1 ? "Runs the next step" : `Runs the next ${steps.length} steps`;
  return typeof host === "string" ? `Script on ${host}` : "Script";
}
