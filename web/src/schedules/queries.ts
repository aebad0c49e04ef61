import { queryOptions } from "@tanstack/react-query";
import { every } from "../api/every.ts";
import { listSchedules } from "../api/schedules.ts";

/** Begins with "rules", so a change of a rule or a mute reloads the schedules. */
export const SCHEDULES_KEY = ["rules", "schedules"];

/** A longer list is read less often. */
const SHORT_LIST = 100;

export const schedulesQuery = (action?: string) =>
  queryOptions({
    queryKey: [...SCHEDULES_KEY, action ?? null],
    queryFn: ({ signal }) => listSchedules(action, signal),
    staleTime: 0,
    refetchInterval: query => {
      const count = query.state.data?.length ?? 0;
      return every(count > 0 && count <= SHORT_LIST ? 3000 : 15_000)(query);
    },
  });
