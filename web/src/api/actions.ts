import { randomName } from "../platform.ts";
import type * as api from "./generated.ts";
import { reportOlderNode } from "./olderNode.ts";
import type { RawExecution } from "./raw.ts";
import { request } from "./request.ts";
import { type Schemas, schemasOf } from "./schemas.ts";

const SUMMARY = [
  "ref",
  "pack",
  "name",
  "title",
  "description",
  "enabled",
  "internal",
  "runner_type",
] satisfies (keyof api.Action)[];

export type ActionSummary = Pick<api.Action, (typeof SUMMARY)[number]>;

/** Returns all actions, without their parameters. */
export function listActions(signal?: AbortSignal): Promise<ActionSummary[]> {
  return request("GET /api/v1/actions", { query: { include_attributes: SUMMARY }, signal });
}

export interface Action extends api.Action {
  /** Those of the runner too. */
  parameters: Schemas;
  /** Names of the action's own parameters. */
  own: string[];
  /** Names of the parameters that take selectors of registered hosts. */
  hostParameters: string[];
}

export async function getAction(ref: string, signal?: AbortSignal): Promise<Action> {
  const [action, all] = await Promise.all([
    request("GET /api/v1/actions/{ref}", { path: { ref }, signal }),
    request("GET /api/v1/actions/views/parameters/{ref}", { path: { ref }, signal }),
  ]);
  // The form works without its choices of hosts.
  if (!all.host_parameters) reportOlderNode();
  return {
    ...action,
    parameters: schemasOf(all.parameters),
    own: Object.keys(action.parameters),
    hostParameters: all.host_parameters ?? [],
  };
}

export type Choice = api.Choice;

/** Returns the current values of a parameter with `choices`. */
export async function listChoices(ref: string, parameter: string, signal?: AbortSignal): Promise<Choice[]> {
  return (
    await request("GET /api/v1/actions/{ref}/choices/{parameter}", { path: { ref, parameter }, signal })
  ).choices;
}

export interface RunOptions {
  parameters: Record<string, unknown>;
  /** In milliseconds. */
  delay?: number;
  pool?: string;
}

/** Runs an action. With the same `key`, that happens once. */
export function runAction(
  action: string,
  { parameters, delay = 0, pool }: RunOptions,
  key = randomName(),
): Promise<RawExecution> {
  const headers = { "Idempotency-Key": key };
  return request("POST /api/v1/executions", {
    body: { action, parameters, pool, delay: delay > 0 ? delay : undefined },
    headers,
  });
}
