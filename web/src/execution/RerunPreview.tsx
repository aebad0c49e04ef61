import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { previewRerun, type Rerun } from "../api/executions.ts";
import { Skeleton } from "../ui/Notice.tsx";
import { RerunWarning } from "./RerunWarning.tsx";
import { taskTitle } from "./rerunChoices.ts";
import { plannedSteps } from "./rerunPlan.ts";

export function useRerunPreview(id: string, rerun: Rerun, enabled = true) {
  return useQuery({
    queryKey: ["rerun preview", id, rerun],
    queryFn: ({ signal }) => previewRerun(id, rerun, signal),
    enabled,
    retry: false,
    gcTime: 0,
  });
}

/** Lists what a re-run starts, and where. */
export function RerunPreview({ id, rerun }: { id: string; rerun: Rerun }): ReactNode {
  const { data, error } = useRerunPreview(id, rerun);
  if (error) return <p>Can't list what will run: {error.message}</p>;
  if (!data) return <Skeleton />;
  // An older node sends none.
  const { warnings = [] }: Partial<typeof data> = data;
  return (
    <>
      <section className="rerun-plan">
        <h2>Plan</h2>
        <ul aria-label="Will run">
          {plannedSteps(data.starts).map(({ name, targets }) => (
            <li key={name}>
              <b>{name}</b> {targets}
            </li>
          ))}
        </ul>
        {data.later.length > 0 && <p>May follow: {data.later.map(taskTitle).join(", ")}</p>}
        {data.needs_approval && <p>The re-run needs a new approval.</p>}
        {data.waits?.map(wait => (
          <p key={wait}>{wait}</p>
        ))}
      </section>
      <RerunWarning text={warnings.join(" ")} />
    </>
  );
}
