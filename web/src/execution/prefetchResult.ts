import type { QueryClient } from "@tanstack/react-query";
import { getResult } from "../api/executions.ts";
import { executionQuery, resultQuery } from "./queries.ts";

/**
 * Requests an execution and its result at once, so that the server prepares a large result while the page is drawn.
 * If either request fails, the page repeats it and shows the error.
 */
export async function prefetchResult(client: QueryClient, id: string): Promise<void> {
  const early = getResult(id).catch(() => null);
  const execution = await client.fetchQuery(executionQuery(id)).catch(() => null);
  if (!execution) return;
  await client.prefetchQuery({
    ...resultQuery(id, execution.status),
    queryFn: async () => {
      const answer = await early;
      // The status may have changed between the two requests.
      return (answer?.status === execution.status ? answer : await getResult(id)).result ?? null;
    },
  });
}
