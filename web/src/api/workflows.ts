import type { Schemas } from "../form/fields.ts";
import { randomName } from "../platform.ts";
import { orMissing } from "./missing.ts";
import { readFile } from "./packs.ts";
import type { RawExecution } from "./raw.ts";
import { ApiError, request, send } from "./request.ts";

/** An action as the server stores it, with whatever it contains. */
export interface StoredAction extends Record<string, unknown> {
  ref: string;
  pack: string;
  name: string;
  runner_type: string;
  entry_point: string;
  /** Path in the pack. */
  metadata_file?: string;
  parameters?: Schemas;
}

/** The definition of a workflow, as it is saved. */
export interface SavedWorkflow {
  action: StoredAction;
  /** Names the version of the action, for `If-Match`. */
  version: string | null;
  text: string;
}

export async function getWorkflowDefinition(ref: string, signal?: AbortSignal): Promise<SavedWorkflow> {
  const [action, text] = await Promise.all([
    send<StoredAction>(`/api/v1/actions/${ref}`, { signal }),
    request<string>(`/api/v1/actions/views/entry_point/${ref}`, { isText: true, signal }),
  ]);
  return { action: action.body, version: action.headers.get("ETag"), text };
}

/** The definition was changed by somebody else since it was read. */
export class ChangedMeanwhile extends Error {
  override readonly name = "ChangedMeanwhile";

  constructor(readonly theirs: SavedWorkflow) {
    super("Someone else changed this workflow while you were editing it.");
  }
}

/** Saves a definition. Throws `ChangedMeanwhile` if it isn't any more what `saved` says. */
export async function saveWorkflow(saved: SavedWorkflow, text: string): Promise<SavedWorkflow> {
  const { action } = saved;
  const now = await getWorkflowDefinition(action.ref);
  if (now.text !== saved.text) throw new ChangedMeanwhile(now);
  const body = { ...now.action, data_files: [{ file_path: action.entry_point, content: text }] };
  const headers: Record<string, string> = now.version ? { "If-Match": now.version } : {};
  try {
    const answer = await send<StoredAction>(`/api/v1/actions/${action.ref}`, {
      method: "PUT",
      body,
      headers,
    });
    return { action: answer.body, version: answer.headers.get("ETag"), text };
  } catch (error) {
    // Another request was faster by a moment.
    const isLate = error instanceof ApiError && error.status === 412;
    throw isLate ? new ChangedMeanwhile(await getWorkflowDefinition(action.ref)) : error;
  }
}

/**
 * Changes the parameters of an action, also in its metadata file: the next registration of the pack reads that. `rewrite`
 * returns the changed file.
 */
export async function saveParameters(
  ref: string,
  change: (parameters: Schemas) => Schemas,
  rewrite: (metadata: string) => string,
): Promise<void> {
  const { body: action, headers } = await send<StoredAction>(`/api/v1/actions/${ref}`);
  const version = headers.get("ETag");
  const { pack, metadata_file: file, parameters } = action;
  const metadata = file ? await orMissing(readFile(pack, file)) : null;
  await request(`/api/v1/actions/${ref}`, {
    method: "PUT",
    body: {
      ...action,
      parameters: change(parameters ?? {}),
      ...(file && metadata !== null ? { data_files: [{ file_path: file, content: rewrite(metadata) }] } : {}),
    },
    headers: version ? { "If-Match": version } : {},
  });
}

/** Makes a workflow with one task that does nothing. */
export async function createWorkflow(pack: string, name: string): Promise<StoredAction> {
  const action = {
    pack,
    name,
    runner_type: "orquesta",
    entry_point: `workflows/${name}.yaml`,
    enabled: true,
  };
  // JSON is YAML, and quotes names such as `on`.
  const metadata = Object.entries(action).map(([key, value]) => `${key}: ${JSON.stringify(value)}\n`);
  const files = [
    { file_path: `${name}.yaml`, content: `---\n${metadata.join("")}` },
    { file_path: action.entry_point, content: FIRST_TEXT },
  ];
  return request("/api/v1/actions", {
    method: "POST",
    body: { ...action, metadata_file: `actions/${name}.yaml`, data_files: files },
  });
}

const FIRST_TEXT = `version: 1.0
tasks:
  begin:
    action: core.noop
`;

/** Copies an action with its files. */
export function cloneAction(ref: string, pack: string, name: string): Promise<StoredAction> {
  const body = { dest_pack: pack, dest_action: name };
  return request(`/api/v1/actions/${ref}/clone`, { method: "POST", body });
}

/** A fault of a definition. */
export interface InspectionFault {
  type: string;
  message: string;
  /** Such as `tasks.deploy.next[0].do`; `null` for the whole definition. */
  spec_path: string | null;
}

/** Returns the faults of an Orquesta definition. */
export async function inspectWorkflow(text: string, signal?: AbortSignal): Promise<InspectionFault[]> {
  try {
    return await request("/api/v1/workflows/inspect", { method: "POST", body: text, signal });
  } catch (error) {
    // The text is too far from a definition to be inspected.
    if (!(error instanceof ApiError) || error.status !== 400) throw error;
    return [{ type: "syntax", message: error.message, spec_path: null }];
  }
}

/** Runs a workflow with a definition that isn't saved. With the same `key`, that happens once. */
export function tryWorkflow(
  action: string,
  definition: string,
  parameters: Record<string, unknown>,
  key = randomName(),
): Promise<RawExecution> {
  const headers = { "Idempotency-Key": key };
  const body = { action, definition, parameters };
  return request("/api/v1/workflows/try", { method: "POST", body, headers });
}

export type PastValue = { value: unknown } | { error: string };

/** Returns the values that expressions had for a task in an execution. */
export function evaluateExpressions(
  execution: string,
  task: string,
  expressions: string[],
  signal?: AbortSignal,
): Promise<PastValue[]> {
  const body = { execution, task, expressions };
  return request("/api/v1/expressions/evaluate", { method: "POST", body, signal });
}
