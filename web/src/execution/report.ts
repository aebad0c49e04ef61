import type { RawExecution } from "../api/raw.ts";
import { hasTableOrFile, isFields } from "../api/values.ts";

/** Fields that runners add to a result, with the values that they have when all went well. */
const ROUTINE = new Map<string, unknown>([
  ["stdout", ""],
  ["stderr", ""],
  ["exit_code", 0],
  ["return_code", 0],
  ["failed", false],
  ["succeeded", true],
  ["result", "None"],
]);
/** Fields in which runners put what an action returned. */
const WRAPPERS = ["output", "result", "stdout"];

/** Returns a result without the routine fields of its runner. */
export function reportOf(result: unknown): unknown {
  if (!isFields(result)) return result;
  const fields = Object.entries(result).filter(
    ([name, value]) => value !== null && ROUTINE.get(name) !== value,
  );
  const [only] = fields;
  return only && fields.length === 1 && WRAPPERS.includes(only[0]) ? only[1] : Object.fromEntries(fields);
}

/** Returns `true` if a result is meant for reading. Lists of errors and a chain's tasks are clearer as a tree. */
export function prefersReport({ status, action }: RawExecution, result: unknown): boolean {
  if (status !== "succeeded" || action?.runner_type === "action-chain") return false;
  return Boolean(action?.title) || hasTableOrFile(result);
}

/** Returns `true` for the result of a workflow that has neither output nor errors. */
export function isEmptyOutput(result: unknown): boolean {
  const report = reportOf(result);
  return isFields(report) && Object.keys(report).length === 0;
}
