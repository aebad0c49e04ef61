import { errorLine } from "./errorLine.ts";
import { isFailed, isStatus } from "./status.ts";
import { isFields } from "./values.ts";

/** Why an action failed, read from its result. */
export interface Fault {
  /** One line for people. */
  summary: string;
  /** The rest of the text, for example a traceback. */
  detail: string | null;
  exitCode: number | null;
  /** Tasks, hosts or items through which the result leads to the fault. */
  path: string[];
  /** The hosts on which a remote action failed. The other fields describe the first. */
  hosts?: string[];
  /** Set if the workflow failed in one of these, not in an action. */
  origin?: "transition" | "fail command";
}

/** Deepest nesting of results that is followed. */
const MAX_DEPTH = 10;

/** StackStorm's text for tasks whose own result says more. */
const SEE_RESULT = /^Execution failed\. See result for details/;

/** An error of the remote runners. Its first line names the hosts, and the rest is JSON. */
const NO_HOST_REACHED = /^Unable to connect to any one of the hosts.*/;

type Fields = Record<string, unknown>;

function text(value: unknown): string | null {
  return typeof value === "string" && value.trim() !== "" ? value.trimEnd() : null;
}

function lastLine(value: string): string {
  return value.trimEnd().split("\n").at(-1)?.trim() ?? "";
}

/** Returns why the action with this result failed; `null` if the result doesn't tell. */
export function faultOf(result: unknown, depth = 0): Fault | null {
  if (depth > MAX_DEPTH) return null;
  if (text(result)) return { summary: lastLine(String(result)), detail: null, exitCode: null, path: [] };
  if (!isFields(result)) return null;
  return faultOfWorkflow(result, depth) ?? faultOfAction(result) ?? faultOfHosts(result, depth);
}

function below(name: unknown, inner: Fault): Fault {
  return typeof name === "string" ? { ...inner, path: [name, ...inner.path] } : inner;
}

/** Workflows have a list of errors, action chains a list of tasks. */
function faultOfWorkflow(result: Fields, depth: number): Fault | null {
  const logged = Array.isArray(result.errors) ? result.errors.filter(isFields) : [];
  const all = logged.filter(error => !error.recovered);
  // A failed cleanup doesn't hide the failure that led to it.
  const errors = all.every(error => error.cleanup) ? all : all.filter(error => !error.cleanup);
  // Errors of the workflow itself always end it, whereas the failures of tasks may have been handled.
  for (const error of errors) {
    const message = text(error.message);
    if (!message || SEE_RESULT.test(message)) continue;
    const fault: Fault = { summary: message, detail: null, exitCode: null, path: [] };
    return below(error.task_id, error.task_transition_id ? { ...fault, origin: "transition" } : fault);
  }
  for (const error of errors) {
    const inner = faultOf(error.result, depth + 1);
    if (inner) return below(error.task_id, inner);
    const fault: Fault = { summary: text(error.message) ?? "", detail: null, exitCode: null, path: [] };
    if (error.task_id === "fail") {
      return { ...fault, summary: "The workflow reached a fail command.", origin: "fail command" };
    }
    if (fault.summary) return below(error.task_id, fault);
  }
  const tasks = Array.isArray(result.tasks) ? result.tasks.filter(isFields) : [];
  const failed = tasks.findLast(task => {
    const state = String(task.state);
    return isStatus(state) && isFailed(state);
  });
  const inner = failed && faultOf(failed.result, depth + 1);
  return inner ? below(failed.name, inner) : null;
}

function faultOfAction(result: Fields): Fault | null {
  const code = [result.return_code, result.exit_code].find(value => typeof value === "number");
  const exitCode = code === undefined ? null : Number(code);
  const error = text(result.error) ?? text(result.message);
  const stderr = text(result.stderr);
  const detail = text(result.traceback) ?? stderr;
  const unreachable = error?.match(NO_HOST_REACHED)?.[0];
  if (unreachable) return { summary: unreachable, detail: error, exitCode, path: [] };
  if (error)
    return { summary: lastLine(error), detail: detail === error ? null : detail, exitCode, path: [] };
  const stdout = exitCode ? text(result.stdout) : null;
  if (stderr || exitCode) {
    const summary = errorLine(stderr ?? "", stdout ?? "") ?? `Exit code ${exitCode}`;
    return { summary, detail: stderr?.includes(summary) ? stderr : stdout, exitCode, path: [] };
  }
  if (typeof result.status_code === "number" && result.status_code >= 400) {
    const body = text(result.body);
    return { summary: `HTTP status ${result.status_code}`, detail: body, exitCode, path: [] };
  }
  // Actions that return a tuple of `false` and the reason.
  const reason = text(result.result);
  return reason && reason !== "None" ? { summary: lastLine(reason), detail: null, exitCode, path: [] } : null;
}

/** Remote actions have a result for each host. */
function faultOfHosts(result: Fields, depth: number): Fault | null {
  const failed = Object.entries(result).filter(([, host]) => isFields(host) && host.failed === true);
  const [first] = failed;
  const inner = first && faultOf(first[1], depth + 1);
  return inner ? { ...below(first[0], inner), hosts: failed.map(([name]) => name) } : null;
}
