import { useQuery } from "@tanstack/react-query";
import { listTimers } from "../api/events.ts";
import { every } from "../api/every.ts";
import { useCan } from "../permissions.ts";

/** How often the next times of timers are read. */
const INTERVAL = 10_000;

/** Returns when timers fire next, by their refs. They are read only while the page `needs` them. */
export function useNextTimes(needs: boolean): Map<string, string> {
  const canList = useCan("timer_list") === true;
  const { data = [] } = useQuery({
    queryKey: ["timers"],
    queryFn: ({ signal }) => listTimers(signal),
    enabled: canList && needs,
    refetchInterval: every(INTERVAL),
  });
  return new Map(data.flatMap(({ ref, next_time }) => (next_time ? [[ref, next_time] as const] : [])));
}
