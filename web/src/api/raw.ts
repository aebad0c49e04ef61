import type { Row, Task } from "./executions.ts";
import type * as api from "./generated.ts";
import { toJson } from "./json.ts";
import { isFields, isFile } from "./values.ts";

/** An execution in StackStorm's form, as single requests and the event stream show it. Empty fields are absent. */
export type RawExecution = api.Execution;

/** Returns the parameters of an execution or a rule's action; none if the server has masked them as a whole. */
export function namedParameters(parameters: RawExecution["parameters"]): Record<string, unknown> {
  return isFields(parameters) ? parameters : {};
}

const SHOWN_PARAMETERS = 4;
const LONGEST_VALUE = 80;

/** Returns the parameters as one short line. */
export function aboutParameters(parameters: RawExecution["parameters"]): string {
  if (!isFields(parameters)) return "";
  const question = questionOf(parameters.schema);
  if (question) return question;
  const texts: [string, string][] = [];
  for (const [name, value] of Object.entries(parameters)) {
    const text = short(value);
    if (text !== null) texts.push([name, text]);
    if (texts.length === SHOWN_PARAMETERS) break;
  }
  const [only] = texts;
  if (only && texts.length === 1) return only[1];
  return texts.map(([name, text]) => `${name}=${text}`).join("  ");
}

/** Returns what an inquiry asks, from the schema of the answer. */
function questionOf(schema: unknown): string | null {
  const properties = isFields(schema) && isFields(schema.properties) ? Object.values(schema.properties) : [];
  const texts = properties.filter(isFields).flatMap(({ description }) => description ?? []);
  return texts.length > 0 ? texts.join("  ") : null;
}

/** Returns a value as one line; `null` if it says nothing. */
function short(value: unknown): string | null {
  if (value === null || value === undefined || value === "" || value === false) return null;
  const items = [value].flat();
  if (items.length > 0 && items.every(isFile)) return cut(items.map(file => file.name).join(", "));
  if (typeof value === "object") {
    const text = toJson(value);
    return text.length <= 2 ? null : cut(text);
  }
  return cut(String(value).trim().split("\n", 1)[0] ?? "");
}

function cut(text: string): string {
  return text.length > LONGEST_VALUE ? `${text.slice(0, LONGEST_VALUE - 1)}…` : text;
}

function taskOf(raw: RawExecution): Task | null {
  const { orquesta, chain } = raw.context ?? {};
  if (orquesta) {
    return {
      name: orquesta.task_name ?? "",
      instance: orquesta.task_execution_id ?? raw.id,
      item: orquesta.item_id ?? null,
    };
  }
  return chain?.name ? { name: chain.name, instance: raw.id, item: null } : null;
}

/** Returns what lists show of an execution, without the cause of a failure: `getFailure` has that. */
export function rowOfExecution(raw: RawExecution): Row {
  return {
    id: raw.id,
    status: raw.status,
    action: raw.liveaction.action,
    isWorkflow: raw.liveaction.action_is_workflow,
    about:
      raw.action?.runner_type === "approval"
        ? String(namedParameters(raw.parameters).title ?? "")
        : aboutParameters(raw.parameters),
    error: null,
    started: Date.parse(raw.start_timestamp),
    ended: raw.end_timestamp ? Date.parse(raw.end_timestamp) : null,
    user: raw.context?.user ?? "",
    rule: raw.rule?.ref ?? null,
    pool: raw.pool ?? undefined,
    hosts: raw.hosts,
    approvedBy: raw.approved_by,
    rootAction: raw.root_action ?? undefined,
    parent: raw.parent ?? null,
    task: taskOf(raw),
    phases: (raw.log ?? []).map(entry => ({ status: entry.status, at: Date.parse(entry.timestamp) })),
  };
}
