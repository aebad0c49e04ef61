import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Skeleton } from "../../ui/Notice.tsx";
import type { TaskDetail } from "../analysis/analyze.ts";
import { preview } from "../expressions/complete.ts";
import { pastValuesQuery } from "../expressions/useSamples.ts";
import { expressionsIn } from "../fields.ts";

/** Most expressions that the server evaluates at once. */
const MAX_EXPRESSIONS = 100;
const MAX_VALUE_LENGTH = 1000;

/** The values that the task's expressions have with the data of an execution. */
export function PastValues({ run, task }: { run: string; task: TaskDetail }): ReactNode {
  const expressions = expressionsIn(task.data).slice(0, MAX_EXPRESSIONS);
  const { data, error, isPending } = useQuery(pastValuesQuery(run, task.name, expressions));
  if (expressions.length === 0 && !error) return null;
  return (
    <section className="panel-section past-values" aria-label="Values from the selected execution">
      <h3>Values from the selected execution</h3>
      {error && <p role="alert">{error.message}</p>}
      {isPending && <Skeleton />}
      {data?.hasRun === false && (
        <p className="hint">This task didn't run, so these are the execution's final values.</p>
      )}
      <dl>
        {data?.values.map((value, index) => (
          <div key={expressions[index]}>
            <dt>
              <code>{expressions[index]}</code>
            </dt>
            <dd>
              {"error" in value ? (
                `No value: ${value.error}`
              ) : (
                <code>{preview(value.value, MAX_VALUE_LENGTH)}</code>
              )}
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
