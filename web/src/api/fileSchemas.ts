import { request } from "./request.ts";

/** The JSON Schema of a kind of file. */
export type FileSchema = Record<string, unknown>;

/** Returns the schema of an action's file, which may have steps. */
export function getActionFileSchema(signal?: AbortSignal): Promise<FileSchema> {
  return request("GET /api/v1/schemas/{kind}", { path: { kind: "action" }, signal });
}
