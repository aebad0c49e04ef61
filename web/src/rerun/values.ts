import { toJson } from "../api/json.ts";
import type { RawExecution } from "../api/raw.ts";
import { namedParameters } from "../api/raw.ts";
import type { Graph } from "../api/workflow.ts";
import type { Field } from "../form/fields.ts";

type Values = Record<string, unknown>;

/** Returns the parameters that can be shown: the server may mask them as a whole. */
export function shownParameters({ parameters }: RawExecution): Values {
  return namedParameters(parameters);
}

/** Returns the fields of a form in which masked values stay as they are unless somebody types others. */
export function keepingFields(fields: Field[], raw: RawExecution): Field[] {
  const isMasked = (field: Field): boolean => field.kind === "secret" || typeof raw.parameters === "string";
  return fields.map(field =>
    isMasked(field)
      ? {
          ...field,
          schema: {
            ...field.schema,
            required: false,
            description: `${field.schema.description ?? ""} Leave blank to keep the previous value.`.trim(),
          },
        }
      : field,
  );
}

const isSame = (a: unknown, b: unknown): boolean => toJson(a ?? null) === toJson(b ?? null);

/**
 * Returns what has to be sent so that the form's values count. The server keeps the earlier value of each parameter that
 * isn't sent, but a form leaves out what is empty or has its default.
 */
export function sentValues(fields: Field[], earlier: Values, given: Values): Values {
  const sent = { ...given };
  for (const { name, kind, schema } of fields) {
    const isDropped = !(name in given) && kind !== "secret" && !isSame(earlier[name], schema.default);
    if (isDropped && name in earlier) sent[name] = schema.default ?? null;
  }
  return sent;
}

/** Returns only the values that differ from the earlier ones. */
export function changedValues(earlier: Values, sent: Values): Values {
  return Object.fromEntries(Object.entries(sent).filter(([name, value]) => !isSame(value, earlier[name])));
}

/** Returns the tasks that may run after a task, in the order of the workflow. */
export function followingTasks(graph: Graph, task: string): string[] {
  const found = new Set<string>();
  const open = [task];
  for (let name = open.pop(); name !== undefined; name = open.pop()) {
    for (const { from, to } of graph.edges) {
      if (from !== name || found.has(to)) continue;
      found.add(to);
      open.push(to);
    }
  }
  return graph.nodes.filter(node => node.kind === "task" && found.has(node.name)).map(node => node.name);
}
