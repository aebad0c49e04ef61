import { randomName } from "../platform.ts";
import type * as api from "./generated.ts";
import { ApiError, request, send } from "./request.ts";
import type { Body } from "./routes.ts";
import { isFields } from "./values.ts";

/** One condition on a field of the event. */
export interface Criterion {
  /** Name of the operator. */
  type: string;
  /** For `search`, the criteria for each element. */
  pattern: unknown;
  /** Of `search`: how many elements have to meet how many criteria. */
  condition?: string;
}

export type Criteria = Record<string, Criterion>;

function isCriterion(value: unknown): value is Criterion {
  return isFields(value) && typeof value.type === "string" && typeof (value.condition ?? "") === "string";
}

/** The server stores any object as criteria. An invalid entry becomes a criterion without an operator. */
function criteriaOf(stored: api.Rule["criteria"]): Criteria {
  const entries = Object.entries(stored).map(([field, value]): [string, Criterion] => [
    field,
    isCriterion(value) ? value : { type: "", pattern: isFields(value) ? value.pattern : value },
  ]);
  return Object.fromEntries(entries);
}

/** The action of a rule. */
export type Invocation = Pick<api.RuleAction, "ref"> & Partial<api.RuleAction>;

type Definition = Body<"POST /api/v1/rules">;

export type Throttle = api.Throttle;

/** The settings with which a rule splits, groups and limits its events. */
export interface FlowControl
  extends Pick<api.Rule, "for_each" | "key" | "while_running" | "throttle" | "max_rate"> {
  cancel_when?: Criteria;
}

/** A rule as the editor has it: a stored one, which is sent back with all its fields, or a new one. */
export interface Rule
  extends Omit<Definition, "id" | "ref" | "action" | keyof FlowControl>,
    FlowControl,
    Partial<Pick<api.Rule, "id" | "ref">> {
  pack: string;
  enabled: boolean;
  trigger: Pick<api.RuleTrigger, "type"> & Partial<api.RuleTrigger>;
  criteria: Criteria;
  action: Invocation;
}

/** Stands for a trigger that was deleted. */
const NO_TRIGGER: Rule["trigger"] = { type: "" };

export interface Version {
  rule: Rule;
  /** Names this version, so that a change of another one is refused; `null` for a rule that isn't stored. */
  tag: string | null;
}

const SUMMARY = [
  "ref",
  "pack",
  "name",
  "description",
  "enabled",
  "trigger",
  "action",
] satisfies (keyof api.Rule)[];

/** A rule in a list. */
export type RuleSummary = Pick<api.Rule, (typeof SUMMARY)[number]>;

export function listRules(signal?: AbortSignal): Promise<RuleSummary[]> {
  return request("GET /api/v1/rules", { query: { include_attributes: SUMMARY }, signal });
}

async function readRule(ref: string, signal?: AbortSignal) {
  const { body, headers } = await send("GET /api/v1/rules/{ref}", { path: { ref }, signal });
  return { rule: { ...body, trigger: body.trigger ?? NO_TRIGGER }, tag: headers.get("ETag") };
}

export async function getRule(ref: string, signal?: AbortSignal): Promise<Version> {
  const { rule, tag } = await readRule(ref, signal);
  const cancel_when = rule.cancel_when ? criteriaOf(rule.cancel_when) : undefined;
  return { rule: { ...rule, criteria: criteriaOf(rule.criteria), cancel_when }, tag };
}

/** Throws if the server has masked the action's parameters as a whole: it wouldn't accept the mask in their place. */
function definitionOf(
  rule: Omit<Rule, "criteria" | "cancel_when"> & Pick<api.Rule, "criteria" | "cancel_when">,
): Definition {
  const { parameters } = rule.action;
  if (typeof parameters === "string")
    throw new ApiError(400, "The action's parameters are masked: enter them again.");
  return { ...rule, action: { ...rule.action, parameters } };
}

function updateRule(id: string, body: Definition, tag: string | null): Promise<api.Rule> {
  const headers: Record<string, string> = tag ? { "If-Match": tag } : {};
  return request("PUT /api/v1/rules/{ref}", { path: { ref: id }, body, headers });
}

/** Stores a rule: a new one, or another version of one that has an id. With the same `key`, that happens once. */
export async function saveRule({ rule, tag }: Version, key = randomName()): Promise<api.Rule> {
  if (rule.id) return updateRule(rule.id, definitionOf(rule), tag);
  return request("POST /api/v1/rules", { body: definitionOf(rule), headers: { "Idempotency-Key": key } });
}

export async function deleteRule({ rule: { ref = "" }, tag }: Version): Promise<void> {
  const headers: Record<string, string> = tag ? { "If-Match": tag } : {};
  await request("DELETE /api/v1/rules/{ref}", { path: { ref }, headers });
}

/** Switches a rule on or off, and changes nothing else. */
export async function enableRule(ref: string, enabled: boolean): Promise<api.Rule> {
  const { rule, tag } = await readRule(ref);
  return updateRule(rule.id, definitionOf({ ...rule, enabled }), tag);
}

/** How often a rule fired and failed on each of the last days, today last. */
export type Activity = api.RuleActivity;

/** Returns the activity of all rules that did something lately, by their refs. */
export async function getActivity(signal?: AbortSignal): Promise<Record<string, Activity>> {
  return (await request("GET /api/v1/rules/views/activity", { signal })).rules;
}

/** What a rule would do with an event. */
export type Trial = api.RuleTrial;

export type TriedCriterion = api.TriedCriterion;

export type Trials = api.RuleTrials;

/** Tries a rule, which needn't be stored, or the stored one with a ref, on the latest events of its trigger. Nothing runs. */
export async function tryRule(rule: Rule | string, limit: number, signal?: AbortSignal): Promise<Trials> {
  return request("POST /api/v1/rules/try", {
    body: typeof rule === "string" ? { ref: rule, limit } : { rule: definitionOf(rule), limit },
    signal,
  });
}

/** Tries all rules that are on with one event. `hidden` counts those that the user may not see. */
export function tryEvent(id: string, signal?: AbortSignal): Promise<Trials> {
  return request("POST /api/v1/rules/try", { body: { trigger_instance: id }, signal });
}
