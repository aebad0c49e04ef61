import type { ActionSummary } from "../api/actions.ts";
import { getEntryPoint } from "../api/definition.ts";
import { ApiError, whenAllowed } from "../api/request.ts";
import { isWorkflow } from "../catalog/runners.ts";

/** Definitions that are read at a time: the browser has few connections, and the page needs some of them. */
const PARALLEL_READS = 3;

/** Returns `true` if the definition of a workflow names an action. */
export function namesAction(definition: string, ref: string): boolean {
  return definition.split(/[^\p{L}\p{N}._-]+/u).includes(ref);
}

/** The workflows that run an action. */
export interface Users {
  workflows: string[];
  /** Number of workflows that the user may not see. */
  hidden: number;
}

/** Finds the workflows whose definitions name an action. */
export async function findWorkflows(
  ref: string,
  actions: ActionSummary[],
  signal: AbortSignal,
): Promise<Users> {
  const left = actions.filter(action => isWorkflow(action.runner_type)).map(action => action.ref);
  const users: Users = { workflows: [], hidden: 0 };
  const read = async (): Promise<void> => {
    for (let name = left.pop(); name !== undefined; name = left.pop()) {
      const workflow = name;
      try {
        const text = await whenAllowed(() => getEntryPoint(workflow, signal), signal);
        if (text !== null && namesAction(text, ref)) users.workflows.push(workflow);
      } catch (error) {
        if (!(error instanceof ApiError && error.status === 403)) throw error;
        users.hidden += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: PARALLEL_READS }, read));
  users.workflows.sort();
  return users;
}
