import type * as api from "./generated.ts";
import { request } from "./request.ts";
import { address, type Query } from "./routes.ts";

export type Stream = api.OutputChunk["output_type"];

/** A part of the output as the server stores and streams it. Older nodes omit its line, execution and task. */
export type Chunk = Pick<api.OutputChunk, "id" | "timestamp" | "output_type" | "data"> &
  Partial<api.OutputChunk>;

/** What is read of an execution's output. */
export interface Output {
  id: string;
  /** Also what all executions below it write. */
  below: boolean;
  /** Only the standard error. */
  onlyErrors: boolean;
}

/** Chunks that follow each other, oldest first. */
export type OutputPage = api.OutputLines;

/** Number of lines with which a log opens. */
const TAIL = 500;

const TEXT = "GET /api/v1/executions/{id}/output";

function queryOf(output: Output): Query<typeof TEXT> {
  return {
    below: output.below || undefined,
    output_type: output.onlyErrors ? "stderr" : undefined,
  };
}

/** Returns the address of the stream that sends the last lines and then live ones. */
export function outputStreamAddress(output: Output): string {
  return address("GET /stream/v1/executions/{id}/output", {
    path: { id: output.id },
    query: { ...queryOf(output), tail: TAIL },
  });
}

/** Returns the address of all of it as text. */
export function outputTextAddress(output: Output): string {
  return address(TEXT, { path: { id: output.id }, query: queryOf(output) });
}

/** Reads the lines before a border, or the last ones; with `text`, only those that contain it, each as a chunk of its own. */
export function getOutputPage(
  output: Output,
  options: { before?: string | undefined; limit: number; text?: string },
  signal?: AbortSignal,
): Promise<OutputPage> {
  return request("GET /api/v1/executions/{id}/output/lines", {
    path: { id: output.id },
    query: { ...queryOf(output), before: options.before, limit: options.limit, q: options.text },
    signal,
  });
}
