import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";

import { previewRerun, type Rerun } from "../api/executions.ts";
import { Skeleton } from "../ui/Notice.tsx";
import { RerunWarning } from "./RerunWarning.tsx";

const MAX_LISTED = 20;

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
  const more = data.starts.length - MAX_LISTED;
  return (
    <>
      <ul aria-label="Will run">
        {data.starts.slice(0, MAX_LISTED).map(({ task, action, hosts, item }) => (
          <li key={task ?? action}>
            <code>{task ?? action}</code>
            {hosts.length > 0 ? ` on ${hosts.join(", ")}` : item && ` for ${item}`}
          </li>
        ))}
        {more > 0 && <li>and {more} more</li>}
      </ul>
      {data.later.length > 0 && <p>Tasks that may follow: {data.later.join(", ")}</p>}
      {data.needs_approval && <p>The re-run needs a new approval.</p>}
      <RerunWarning text={warnings.join(" ")} />
    </>
  );
}
