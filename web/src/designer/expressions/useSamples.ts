import { queryOptions, useQueryClient } from "@tanstack/react-query";
import { orMissing } from "../../api/missing.ts";
import { evaluateExpressions } from "../../api/workflows.ts";
import { useLoadActions } from "../../catalog/actions.ts";
import { useStable } from "../../ui/useStable.ts";
import type { TaskDetail } from "../analysis/analyze.ts";
import { expressionsIn, optionOf } from "../fields.ts";
import { responseFieldsOf } from "../text/conditions.ts";
import { type Samples, shapeOf } from "./scope.ts";

/** The values of expressions at a task of an execution. If the task didn't run, those at the execution's end. */
export const pastValuesQuery = (run: string, task: string | undefined, expressions: string[]) =>
  queryOptions({
    queryKey: ["past values", run, task, expressions],
    queryFn: async ({ signal }) => {
      const own = task ? await orMissing(evaluateExpressions(run, task, expressions, signal)) : null;
      return {
        hasRun: own !== null,
        values: own ?? (await evaluateExpressions(run, undefined, expressions, signal)),
      };
    },
    staleTime: 30_000,
  });

const SHELL = ["stdout", "stderr", "return_code", "succeeded", "failed"];

/** Fields of the results of each runner. */
const RESULT_FIELDS: Record<string, string[]> = {
  "local-shell-cmd": SHELL,
  "local-shell-script": SHELL,
  "python-script": ["result", "stdout", "stderr", "exit_code"],
  "http-request": ["status_code", "body", "headers"],
  approval: ["approved", "decided_by", "decided_at", "comment"],
  inquirer: ["response"],
  orquesta: ["output"],
};

function resultShapeOf(task: TaskDetail | undefined, runner = ""): unknown {
  // The result of a task with items is a list.
  if (!task || task.data.with) return undefined;
  const response = responseFieldsOf(task.data);
  if (response) return { response: shapeOf(Object.keys(response)) };
  const fields = RESULT_FIELDS[runner];
  return fields && shapeOf(fields);
}

/** Returns the values at a task, or without one at the end of the workflow. Never rejects. */
export type LoadSamples = (task: TaskDetail | undefined) => Promise<Samples>;

export function useSamples(run: string | undefined): LoadSamples {
  const client = useQueryClient();
  const loadActions = useLoadActions();
  return useStable(async (task: TaskDetail | undefined) => {
    // Only the fields of the result depend on the list. The panel of actions reports why it can't be read.
    const actions = await loadActions().catch(() => null);
    const shape = resultShapeOf(task, actions?.find(action => action.ref === task?.action)?.runner_type);
    if (!run) return { result: shape };
    const list = expressionsIn(task && optionOf(task.data, ["with", "items"])).slice(0, 1);
    const query = pastValuesQuery(run, task?.name, ["<% ctx() %>", "<% result() %>", ...list]);
    // Names complete without values too. The task's form reports why an execution can't be read.
    const found = await client.fetchQuery(query).catch(() => null);
    const [context, result, items] = (found?.values ?? []).map(one =>
      "value" in one ? one.value : undefined,
    );
    return { context, result: result ?? shape, item: Array.isArray(items) ? items[0] : undefined };
  });
}
