import type * as api from "./generated.ts";
import { orMissing } from "./missing.ts";
import { request, requestText } from "./request.ts";
import { address } from "./routes.ts";

/** The server's limit in bytes. Browsers report a refusal during an upload as a network error. */
export const MAX_FILE_SIZE = 256 * 1024 * 1024;

/** Most files that `listFiles` returns. */
export const MAX_FILES = 1000;

/** Uploads a file, and returns the value to pass as the action's parameter. */
export function uploadFile(action: string, file: File, signal: AbortSignal): Promise<api.FileRef> {
  return request("POST /api/v1/files", { query: { action, name: file.name }, file, signal });
}

/** Returns the files of an execution and its tasks. */
export async function listFiles(id: string, signal?: AbortSignal): Promise<api.ExecutionFile[]> {
  return (await orMissing(request("GET /api/v1/executions/{id}/files", { path: { id }, signal }))) ?? [];
}

export function fileAddress(id: string, file: api.FileRef): string {
  return address("GET /api/v1/executions/{id}/files/{file}", { path: { id, file: file.$file } });
}

export function readTextFile(id: string, file: api.FileRef, signal: AbortSignal): Promise<string> {
  return requestText("GET /api/v1/executions/{id}/files/{file}", { path: { id, file: file.$file }, signal });
}
