import { queryOptions } from "@tanstack/react-query";
import { getOverview } from "../api/overview.ts";

/** What the user may run, has run and may decide. It needs no permission. */
export const overviewQuery = queryOptions({
  queryKey: ["overview"],
  queryFn: ({ signal }) => getOverview(signal),
  staleTime: 0,
});
