import { keepPreviousData, queryOptions, useQuery } from "@tanstack/react-query";
import { every } from "../../api/every.ts";
import { getHistogram, type Histogram } from "../../api/executions.ts";
import { type ListSearch, toFilter } from "../search.ts";

const INTERVAL = 10_000;

export const histogramQuery = (conditions: ListSearch) =>
  queryOptions({
    queryKey: ["histogram", conditions],
    queryFn: ({ signal }) => getHistogram(toFilter(conditions, Date.now()), signal),
    refetchInterval: every(INTERVAL),
  });

/**
 * Returns the counts for a list, of all statuses; `undefined` if the server can't count it, or before `isWanted`. Counting
 * everything takes the server longer than the first rows, so these should come first.
 */
export function useHistogram(search: ListSearch, isWanted: boolean): Histogram | undefined {
  const { status: _, ...conditions } = search;
  const isCountable = !search.text && !search.over;
  const { data } = useQuery({
    ...histogramQuery(conditions),
    enabled: isCountable && isWanted,
    placeholderData: keepPreviousData,
  });
  return isCountable ? data : undefined;
}
