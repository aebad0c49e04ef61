import { queryOptions, useQuery, useQueryClient } from "@tanstack/react-query";
import { type Action, type ActionSummary, getAction, listActions } from "../api/actions.ts";
import { getEntryPoint } from "../api/definition.ts";
import { countByAction } from "../api/executions.ts";
import { GROUPS } from "../api/status.ts";
import { useCan, useCanView } from "../permissions.ts";
import type { DailyCounts } from "../ui/ActivityBars.tsx";
import { activityOf, DAYS } from "./activity.ts";

export const actionsQuery = queryOptions({
  queryKey: ["actions"],
  queryFn: ({ signal }) => listActions(signal),
  staleTime: 60_000,
});

/** All actions, for pages that need them beside their own content. */
export const useActions = () => useQuery({ ...actionsQuery, enabled: useCan("action_list") === true });

/** Returns a function that reads all actions on first use, for pages that may never need them. There can be thousands. */
export function useLoadActions(): () => Promise<ActionSummary[]> {
  const client = useQueryClient();
  const canList = useCan("action_list");
  // The event stream tells when they change.
  return async () =>
    canList ? client.fetchQuery({ ...actionsQuery, staleTime: Number.POSITIVE_INFINITY }) : [];
}

const DAY = 24 * 60 * 60 * 1000;

/** Returns how often each action has run on each of the last days, by its ref. */
export function useActivity(): Map<string, DailyCounts> | undefined {
  const { data } = useQuery({
    queryKey: ["actions", "activity"],
    queryFn: async ({ signal }) => {
      const since = Date.now() - DAYS * DAY;
      const counts = [countByAction(since, [], signal), countByAction(since, [...GROUPS.failed], signal)];
      const [all, failed] = await Promise.all(counts);
      return all && failed && activityOf(all, failed);
    },
    enabled: useCan("execution_list") === true,
    staleTime: 60_000,
  });
  return data;
}

export const actionQuery = (ref: string) =>
  queryOptions({ queryKey: ["action", ref], queryFn: ({ signal }) => getAction(ref, signal) });

/** The script or workflow of an action, as it is now. */
export const entryPointQuery = (ref: string) =>
  queryOptions({ queryKey: ["entry point", ref], queryFn: ({ signal }) => getEntryPoint(ref, signal) });

/** Returns an action while its name is typed: `undefined` until there is one with this name. */
export function useNamedAction(ref: string): Action | undefined {
  const isKnown = useActions().data?.some(action => action.ref === ref) ?? false;
  const canView = useCanView(isKnown ? ref : null) === true;
  const { data } = useQuery({ ...actionQuery(ref), enabled: canView });
  return canView ? data : undefined;
}
