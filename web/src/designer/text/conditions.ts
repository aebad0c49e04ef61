/** Conditions of transitions: those that the designer offers, and labels for any other. */

import { toJson } from "../../api/json.ts";
import { objectSchemaOf, type Schemas } from "../../api/schemas.ts";
import { isFields, pathOf } from "../../api/values.ts";

export const ASK = "core.ask";
export const APPROVE = "core.approve";

export type Dialect = "yaql" | "jinja";

/** The result of a task after which a transition can fire. */
export type Outcome = (typeof OUTCOMES)[number];
export const OUTCOMES = ["success", "failure", "always"] as const;

export interface Condition {
  label: string;
  outcome: Outcome;
  /** Without delimiters; `null` for a transition without `when`, whose meaning depends on the pack's edition. */
  expression: string | null;
}

/** Returns the expression language that a workflow uses. */
export function dialectOf(text: string): Dialect {
  return text.includes("{{") && !text.includes("<%") ? "jinja" : "yaql";
}

export function delimit(expression: string, dialect: Dialect): string {
  return dialect === "jinja" ? `{{ ${expression} }}` : `<% ${expression} %>`;
}

/** Returns the expression between the delimiters; `null` if the text is anything else. */
function unwrap(text: string): string | null {
  return /^(?:<%|\{\{)(.*)(?:%>|\}\})$/s.exec(text.trim())?.[1]?.trim().replace(/\s+/g, " ") ?? null;
}

function actionOf(task: unknown): string {
  return isFields(task) && typeof task.action === "string" ? task.action : "";
}

/** Returns the fields of the form that a `core.ask` task shows; `null` for other tasks, or if the form isn't written out. */
export function responseFieldsOf(task: unknown): Schemas | null {
  const action = actionOf(task);
  if (!isFields(task) || action.split(" ", 1)[0] !== ASK || /\bschema=/.test(action)) return null;
  const schema = isFields(task.input) ? task.input.schema : task.input;
  if (schema === undefined || schema === null) return { continue: { type: "boolean", required: true } };
  if (!isFields(schema)) return null;
  const { properties = {}, required = [] } = objectSchemaOf(schema);
  return Object.fromEntries(
    Object.entries(properties).map(([name, field]) => [
      name,
      { ...field, required: field.required === true || required.includes(name) },
    ]),
  );
}

/** Label of the negative answer to a form's only question. */
export const ANSWERED_NO = "Answered no";

const CONSENT = /^(continue|proceed|approve|confirm)/i;

/** Returns a condition for each answer to the yes-or-no questions and choices of a form, consent first. */
function responseConditions(fields: Schemas, dialect: Dialect): Condition[] {
  const rank = (name: string): number => (fields[name]?.type !== "boolean" ? 2 : CONSENT.test(name) ? 0 : 1);
  const entries = Object.entries(fields).sort(([a], [b]) => rank(a) - rank(b));
  return entries.flatMap(([name, field]) => {
    // Reading a missing field is an error, except with `get`.
    const value = field.required
      ? pathOf("result().response", name, false)
      : `result().response.get(${toJson(name)})`;
    const answer = (word: string, test: string): Condition => ({
      label: entries.length > 1 ? `${name}: ${word}` : `Answered ${word}`,
      outcome: "success",
      expression: `succeeded() and ${test}`,
    });
    if (field.type === "boolean") return [answer("yes", value), answer("no", `not ${value}`)];
    const equals = dialect === "jinja" ? "==" : "=";
    return (field.enum ?? []).map(choice => answer(String(choice), `${value} ${equals} ${toJson(choice)}`));
  });
}

/** Returns the conditions that are offered after a task. The first of each outcome is its default. */
export function conditionsOf(task: unknown, dialect: Dialect): Condition[] {
  const [action] = actionOf(task).split(" ", 1);
  const success = action === APPROVE ? "Approved" : action === ASK ? "Any response" : "Success";
  return [
    ...responseConditions(responseFieldsOf(task) ?? {}, dialect),
    { label: success, outcome: "success", expression: "succeeded()" },
    { label: action === APPROVE ? "Not approved" : "Failure", outcome: "failure", expression: "failed()" },
    { label: "Always", outcome: "always", expression: "completed()" },
    { label: "Default", outcome: "always", expression: null },
  ];
}

/** Returns the labels that new transitions from a task's ports get. */
export function portsOf(task: unknown): Record<Outcome, string> {
  const conditions = conditionsOf(task, "yaql");
  const label = (outcome: Outcome): string =>
    conditions.find(found => found.outcome === outcome)?.label ?? outcome;
  return { success: label("success"), failure: label("failure"), always: label("always") };
}

/** Returns the `when` of a new transition. */
export function defaultWhen(task: unknown, outcome: Outcome, dialect: Dialect): string | null {
  const expression = conditionsOf(task, dialect).find(found => found.outcome === outcome)?.expression;
  return expression ? delimit(expression, dialect) : null;
}

export function isSameWhen(a: string | null, b: string | null): boolean {
  return a === null || b === null ? a === b : (unwrap(a) ?? `"${a}`) === (unwrap(b) ?? `"${b}`);
}

export interface ConditionSummary {
  label: string;
  outcome: Outcome;
  /** It isn't among the offered conditions. */
  isCustom: boolean;
}

export function summarize(task: unknown, when: string | null): ConditionSummary {
  const expression = when === null ? null : unwrap(when);
  // A condition without delimiters is a plain string, whatever it says.
  if (when !== null && expression === null) return { label: when, outcome: "always", isCustom: true };
  const known = conditionsOf(task, dialectOf(when ?? "")).find(found => found.expression === expression);
  if (known) return { label: known.label, outcome: known.outcome, isCustom: false };
  const [, status, rest] = /^(succeeded|failed)\(\) and (?!.*\bor\b)(.*)$/.exec(expression ?? "") ?? [];
  const outcome = status === "succeeded" ? "success" : status === "failed" ? "failure" : "always";
  return { label: (rest ?? expression ?? "").replaceAll("result().", ""), outcome, isCustom: true };
}
