import { type QueryClient, queryOptions, useQuery } from "@tanstack/react-query";
import { every } from "../api/every.ts";
import { listRoutes } from "../api/notifications.ts";
import {
  getConfig,
  getConfigSchema,
  getDifferences,
  getDrift,
  getPack,
  getPackNodes,
  getTree,
  listPackSetups,
  listPackStates,
  listPacks,
  listRevisions,
  type PackSetup,
  readFile,
  readIndex,
} from "../api/packs.ts";
import { useCan } from "../permissions.ts";

/** Names of the queries for what packs define. */
const CONTENTS: ReadonlySet<unknown> = new Set([
  "packs",
  "pack setups",
  "actions",
  "action",
  "rules",
  "rule",
  "sensors",
  "policies",
  "policy",
  "trigger types",
  "routes",
]);

/** Reads everything anew that is on the page of a pack, and what it defines when a page next shows that. */
export function reloadPack(client: QueryClient, ref: string): Promise<void> {
  return client.invalidateQueries({
    predicate: ({ queryKey: [kind, of] }) =>
      CONTENTS.has(kind) || (of === ref && String(kind).startsWith("pack")),
  });
}

export const packsQuery = queryOptions({
  queryKey: ["packs"],
  queryFn: ({ signal }) => listPacks(signal),
  // Whoever has removed a pack comes back when that is done.
  refetchOnMount: "always",
});

export const packStatesQuery = queryOptions({
  queryKey: ["pack states"],
  queryFn: ({ signal }) => listPackStates(signal),
  refetchInterval: every(10_000),
});

export const packSetupsQuery = queryOptions({
  queryKey: ["pack setups"],
  queryFn: ({ signal }) => listPackSetups(signal),
});

/** Returns a pack's icon and missing configuration. All packs share one request. */
export function usePackSetup(pack: string): PackSetup | undefined {
  const enabled = useCan("pack_list") === true;
  return useQuery({ ...packSetupsQuery, enabled, select: setups => setups.get(pack) }).data;
}

/** What can be installed. The server asks the index, which may be out of reach. */
export const indexQuery = queryOptions({
  queryKey: ["pack index"],
  queryFn: ({ signal }) => readIndex(signal),
  staleTime: 600_000,
  retry: false,
});

export const packQuery = (ref: string) =>
  queryOptions({ queryKey: ["pack", ref], queryFn: ({ signal }) => getPack(ref, signal) });

export const packNodesQuery = (ref: string) =>
  queryOptions({
    queryKey: ["pack nodes", ref],
    queryFn: ({ signal }) => getPackNodes(ref, signal),
    refetchInterval: every(5000),
  });

export const configQuery = (ref: string) =>
  queryOptions({
    queryKey: ["pack config", ref],
    queryFn: async ({ signal }) => {
      const [schema, config] = await Promise.all([getConfigSchema(ref, signal), getConfig(ref, signal)]);
      return { schema, config };
    },
    // A form that is filled in must not change by itself.
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });

export const treeQuery = (ref: string) =>
  queryOptions({ queryKey: ["pack tree", ref], queryFn: ({ signal }) => getTree(ref, signal) });

export const fileQuery = (ref: string, path: string) =>
  queryOptions({
    queryKey: ["pack file", ref, path],
    queryFn: ({ signal }) => readFile(ref, path, signal),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });

export const revisionsQuery = (ref: string) =>
  queryOptions({ queryKey: ["pack revisions", ref], queryFn: ({ signal }) => listRevisions(ref, signal) });

export const differencesQuery = (ref: string, revision: string, to?: string) =>
  queryOptions({
    queryKey: ["pack differences", ref, revision, to],
    queryFn: ({ signal }) => getDifferences(ref, revision, to, signal),
  });

export const driftQuery = (ref: string) =>
  queryOptions({ queryKey: ["pack drift", ref], queryFn: ({ signal }) => getDrift(ref, signal) });

export const routesQuery = queryOptions({
  queryKey: ["routes"],
  queryFn: ({ signal }) => listRoutes(signal),
});
