import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { RunOptions } from "../api/actions.ts";
import { parseJson, toJson } from "../api/json.ts";
import { request } from "../api/request.ts";
import { useSettled } from "../ui/useSettled.ts";

/** Says which approvals and windows a run with the form's values would wait for. Starting the run reports invalid values. */
export default function RunWaits({ action, options }: { action: string; options: RunOptions }): ReactNode {
  const body = useSettled(toJson({ action, ...options }));
  const { data } = useQuery({
    queryKey: ["run preview", body],
    queryFn: ({ signal }) => request("POST /api/v1/executions/preview", { body: parseJson(body), signal }),
    retry: false,
    staleTime: 0,
    // The query key may contain secrets, so the query isn't kept in the cache.
    gcTime: 0,
  });
  return (
    data?.waits.map(wait => (
      <p key={wait} role="status" className="callout" style={{ flexBasis: "100%" }}>
        {wait}
      </p>
    )) ?? null
  );
}
