import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, requestText } from "./request.ts";

/** The script or workflow that an execution ran, as it was then. */
export type Definition = api.ExecutionDefinition;

/** Returns what an execution ran; `null` if it had no file, or if the node doesn't know any more. */
export function getDefinition(id: string, signal?: AbortSignal): Promise<Definition | null> {
  return orMissing(request("GET /api/v1/executions/{id}/definition", { path: { id }, signal }));
}

/** Returns the file of an action as it is now. */
export function getEntryPoint(action: string, signal?: AbortSignal): Promise<string | null> {
  return orMissing(
    requestText("GET /api/v1/actions/views/entry_point/{ref}", { path: { ref: action }, signal }),
  );
}
