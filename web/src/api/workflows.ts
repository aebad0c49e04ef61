import { randomName } from "../platform.ts";
import type * as api from "./generated.ts";
import { toJson } from "./json.ts";
import { orMissing } from "./missing.ts";
import { creatingPack, readFile } from "./packs.ts";
import type { RawExecution } from "./raw.ts";
import { ApiError, request, requestText, send } from "./request.ts";

/** An action as the server stores it. */
export type StoredAction = api.Action;

/** The definition of a workflow, as it is saved. */
export interface SavedWorkflow {
  action: StoredAction;
  /** Names the version of the action, for `If-Match`. */
  version: string | null;
  text: string;
}

export async function getWorkflowDefinition(ref: string, signal?: AbortSignal): Promise<SavedWorkflow> {
  const [action, text] = await Promise.all([
    send("GET /api/v1/actions/{ref}", { path: { ref }, signal }),
    requestText("GET /api/v1/actions/views/entry_point/{ref}", { path: { ref }, signal }),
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
  const headers: Record<string, string> = now.version ? { "If-Match": now.version } : {};
  try {
    const answer = await send("PUT /api/v1/actions/{ref}", {
      path: { ref: action.ref },
      body: { ...now.action, data_files: [{ file_path: action.entry_point, content: text }] },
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
  change: (parameters: StoredAction["parameters"]) => StoredAction["parameters"],
  rewrite: (metadata: string) => string,
): Promise<void> {
  const { body: action, headers } = await send("GET /api/v1/actions/{ref}", { path: { ref } });
  const version = headers.get("ETag");
  const { pack, metadata_file: file, parameters } = action;
  const metadata = file ? await orMissing(readFile(pack, file)) : null;
  await request("PUT /api/v1/actions/{ref}", {
    path: { ref },
    body: {
      ...action,
      parameters: change(parameters),
      data_files: metadata === null ? undefined : [{ file_path: file, content: rewrite(metadata) }],
    },
    headers: version ? { "If-Match": version } : {},
  });
}

/** Returns `true` for a workflow that is one file with a list of steps. */
export function hasSteps({ entry_point, metadata_file }: StoredAction | api.ActionSnapshot): boolean {
  return metadata_file === `actions/${entry_point}`;
}

/** Makes a workflow with one step, and its pack if that doesn't exist. */
export async function createSteps(pack: string, name: string): Promise<StoredAction> {
  const file = `${name}.yaml`;
  const content = `name: ${toJson(name)}\n${FIRST_STEPS}`;
  const body = {
    pack,
    name,
    runner_type: "orquesta",
    entry_point: file,
    metadata_file: `actions/${file}`,
    data_files: [{ file_path: file, content }],
  };
  return creatingPack(pack, () => request("POST /api/v1/actions", { body }));
}

const FIRST_STEPS = `parameters:
  who: {type: string, default: world}
steps:
  - name: greet
    env: {WHO: "{{ who }}"}
    run: echo "Hello, $WHO"
`;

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
  const metadata = Object.entries(action).map(([key, value]) => `${key}: ${toJson(value)}\n`);
  const files = [
    { file_path: `${name}.yaml`, content: `---\n${metadata.join("")}` },
    { file_path: action.entry_point, content: FIRST_TEXT },
  ];
  const body = { ...action, metadata_file: `actions/${name}.yaml`, data_files: files };
  return creatingPack(pack, () => request("POST /api/v1/actions", { body }));
}

const FIRST_TEXT = `version: 1.0
tasks:
  begin:
    action: core.noop
`;

/** Copies an action with its files. */
export function cloneAction(ref: string, pack: string, name: string): Promise<StoredAction> {
  return request("POST /api/v1/actions/{ref}/clone", {
    path: { ref },
    body: { dest_pack: pack, dest_action: name },
  });
}

/** A fault of a definition. */
export type InspectionFault = Pick<api.WorkflowFault, "type" | "message" | "spec_path" | "severity">;

/** Returns the errors and warnings of an Orquesta definition. */
export async function inspectWorkflow(
  text: string,
  pack: string,
  signal?: AbortSignal,
): Promise<InspectionFault[]> {
  try {
    return await request("POST /api/v1/workflows/inspect", {
      body: text,
      query: { warnings: true, pack },
      signal,
    });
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
  return request("POST /api/v1/workflows/try", { body: { action, definition, parameters }, headers });
}

export type PastValue = api.Evaluation;

/** Returns the values that expressions had for a task in an execution, or without a task at its end. */
export function evaluateExpressions(
  execution: string,
  task: string | undefined,
  expressions: string[],
  signal?: AbortSignal,
): Promise<PastValue[]> {
  return request("POST /api/v1/expressions/evaluate", { body: { execution, task, expressions }, signal });
}
