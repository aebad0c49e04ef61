/** What tests ask of the API directly: to start what the pages then show. */

import type { Execution } from "../src/api/generated.ts";

export type { Execution };

/** For whatever a page or a node has to do, on machines that do much else meanwhile. */
export const TIMEOUT = 60_000;

export interface Api {
  base: string;
  token: string;
}

export async function call<T>(api: Api, method: string, path: string, body?: unknown): Promise<T> {
  const headers = { "X-Auth-Token": api.token, "Content-Type": "application/json" };
  const response = await fetch(`${api.base}/api/v1${path}`, {
    method,
    headers,
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
  return (await response.json()) as T;
}

export async function login(base: string, password: string): Promise<Api> {
  const authorization = `Basic ${btoa(`st2admin:${password}`)}`;
  const response = await fetch(`${base}/auth/v1/tokens`, { method: "POST", headers: { authorization } });
  if (!response.ok) throw new Error(`login: ${response.status} ${await response.text()}`);
  const { token } = (await response.json()) as { token: string };
  return { base, token };
}

export function start(api: Api, action: string, parameters: Record<string, unknown>): Promise<Execution> {
  return call(api, "POST", "/executions", { action, parameters });
}

/** Lets only one execution of an action of the pack `acme` run at a time. */
export async function limitToOne(api: Api, name: string): Promise<void> {
  const policy = { name: `one-${name}`, pack: "acme", resource_ref: `acme.${name}` };
  const rest = { policy_type: "action.concurrency", parameters: { threshold: 1 } };
  await call(api, "POST", "/policies", { ...policy, ...rest });
}

/** Copies an action of the pack `acme` within it. */
export async function clone(api: Api, name: string, copy: string): Promise<void> {
  await call(api, "POST", `/actions/acme.${name}/clone`, { dest_pack: "acme", dest_action: copy });
}

/** Returns the definition of a workflow as it is on disk. */
export async function definitionOf(api: Api, action: string): Promise<string> {
  const headers = { "X-Auth-Token": api.token };
  const response = await fetch(`${api.base}/api/v1/actions/views/entry_point/${action}`, { headers });
  if (!response.ok) throw new Error(`${action}: ${response.status} ${await response.text()}`);
  return response.text();
}

/** Returns the text of a pack's file. */
export async function fileOf(api: Api, pack: string, path: string): Promise<string> {
  const headers = { "X-Auth-Token": api.token };
  const response = await fetch(`${api.base}/api/v1/packs/views/file/${pack}/${path}`, { headers });
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return response.text();
}

/** Replaces the definition of a workflow. */
export async function define(api: Api, action: string, text: string): Promise<void> {
  const known = await call<{ entry_point: string }>(api, "GET", `/actions/${action}`);
  const files = [{ file_path: known.entry_point, content: text }];
  await call(api, "PUT", `/actions/${action}`, { ...known, data_files: files });
}

/** Creates a workflow without parameters. */
export async function createWorkflow(api: Api, ref: string, runner: string, text: string): Promise<void> {
  const [pack = "", name = ""] = ref.split(".");
  const entry = `workflows/${name}.yaml`;
  const files = [{ file_path: entry, content: text }];
  const action = { pack, name, runner_type: runner, entry_point: entry, data_files: files };
  await call(api, "POST", "/actions", action);
}

/** Creates an action of the pack `acme` that takes a message and does nothing. */
export async function createNoop(api: Api, name: string): Promise<void> {
  const parameters = { message: { type: "string" } };
  await call(api, "POST", "/actions", { pack: "acme", name, runner_type: "noop", parameters });
}

/** Returns a workflow whose tasks `t0`, `t1`, … run one after the other. */
export function manyTasks(count: number): string {
  const tasks = Array.from({ length: count }, (_, at) => {
    const next = at < count - 1 ? `    next:\n      - when: <% succeeded() %>\n        do: t${at + 1}\n` : "";
    return `  t${at}:\n    action: core.noop\n${next}`;
  });
  return `version: 1.0\ntasks:\n${tasks.join("")}`;
}

/** Lists that follow the server, each with what adds an entry that shows this name. */
export const LIVE_LISTS: Record<string, (api: Api, name: string) => Promise<unknown>> = {
  "/datastore": (api, name) => setKey(api, name, "1"),
  "/rules": (api, name) => {
    const rule = { pack: "acme", name, enabled: false, trigger: { type: "core.st2.key_value_pair.delete" } };
    return call(api, "POST", "/rules", { ...rule, action: { ref: "core.noop" } });
  },
  "/policies": async (api, name) => {
    await createNoop(api, name);
    await limitToOne(api, name);
  },
  "/events": (api, name) =>
    call(api, "POST", "/triggerinstances", {
      trigger: "core.st2.key_value_pair.create",
      payload: { object: { name } },
    }),
};

/** Sets a key that everybody can read. */
export function setKey(api: Api, name: string, value: string): Promise<unknown> {
  return call(api, "PUT", `/keys/${name}`, { name, value });
}

export function cancel(api: Api, id: string): Promise<unknown> {
  return call(api, "DELETE", `/executions/${id}`);
}

export function get(api: Api, id: string): Promise<Execution> {
  return call(api, "GET", `/executions/${id}`);
}

const COMPLETED = ["succeeded", "failed", "timeout", "abandoned", "canceled"];

/** Returns the execution once it has completed. */
export async function finished(api: Api, id: string): Promise<Execution> {
  const deadline = Date.now() + TIMEOUT;
  while (Date.now() < deadline) {
    const execution = await get(api, id);
    if (COMPLETED.includes(execution.status)) return execution;
    await new Promise(resolve => setTimeout(resolve, 50));
  }
  throw new Error(`Execution ${id} doesn't end.`);
}

/** Runs an action that has to succeed. */
export async function run(api: Api, action: string, parameters: Record<string, unknown>): Promise<Execution> {
  const execution = await finished(api, (await start(api, action, parameters)).id);
  if (execution.status !== "succeeded") throw new Error(`${action}: ${JSON.stringify(execution.result)}`);
  return execution;
}
