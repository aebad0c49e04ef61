import { queryOptions, useQuery } from "@tanstack/react-query";
import {
  getClusterStatus,
  getRedundancy,
  getWork,
  listNodes,
  REDUNDANCY_KEY,
  STATUS_KEY,
} from "../api/cluster.ts";
import { every } from "../api/every.ts";
import { readHealth } from "../api/health.ts";
import { useCan } from "../permissions.ts";
import { usePools } from "../pools/usePools.ts";

/** How often the state of the cluster is read while somebody looks at it. */
const INTERVAL = 5000;

export const groupQuery = queryOptions({
  queryKey: ["cluster"],
  queryFn: async ({ client, signal }) => {
    const status = await getClusterStatus(signal);
    client.setQueryData(STATUS_KEY, status);
    return { status, nodes: await listNodes(signal) };
  },
  refetchInterval: INTERVAL,
});

export const redundancyQuery = queryOptions({
  queryKey: REDUNDANCY_KEY,
  queryFn: ({ signal }) => getRedundancy(signal),
  refetchInterval: INTERVAL,
});

export const useWork = () =>
  useQuery({
    queryKey: ["cluster work"],
    queryFn: ({ signal }) => getWork(signal),
    refetchInterval: every(INTERVAL),
    enabled: useCan("execution_list") === true,
  });

export const useLivePools = () => usePools(INTERVAL);

/** Of the node that answers; works while the API doesn't. */
export const ownHealthQuery = queryOptions({
  queryKey: ["health"],
  queryFn: ({ signal }) => readHealth(signal),
  refetchInterval: INTERVAL,
});
