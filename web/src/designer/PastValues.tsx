import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { evaluateExpressions } from "../api/workflows.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import type { TaskDetail } from "./analysis/analyze.ts";
import { expressionsIn } from "./fields.ts";

/** Most expressions that the server evaluates at once. */
const MAX_EXPRESSIONS = 100;

/** The values that the task's expressions had in an execution. */
export function PastValues({ run, task }: { run: string; task: TaskDetail }): ReactNode {
  const expressions = expressionsIn(task.data).slice(0, MAX_EXPRESSIONS);
  const values = useQuery({
    queryKey: ["past values", run, task.name, expressions],
    queryFn: ({ signal }) => evaluateExpressions(run, task.name, expressions, signal),
    enabled: expressions.length > 0,
  });
  if (expressions.length === 0) return null;
  return (
    <section className="past-values" aria-label="Values from the selected execution">
      <h3>Values from the selected execution</h3>
      {values.error && <Failure error={values.error} />}
      {values.isPending && <Skeleton />}
      <dl>
        {values.data?.map((value, index) => (
          <div key={expressions[index]}>
            <dt>
              <code>{expressions[index]}</code>
            </dt>
            <dd>{"error" in value ? value.error : JSON.stringify(value.value)}</dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
