import { queryOptions, useQuery } from "@tanstack/react-query";
import { every } from "../api/every.ts";
import { DEFAULT_POOL, listPools, type Pool } from "../api/pools.ts";
import { useCan, usePermissions } from "../permissions.ts";

export const poolsQuery = queryOptions({ queryKey: ["pools"], queryFn: ({ signal }) => listPools(signal) });

/** Reads the pools if the user may list them, and again every `interval` milliseconds. */
export const usePools = (interval?: number) =>
  useQuery({
    ...poolsQuery,
    refetchInterval: interval ? every(interval) : false,
    enabled: useCan("pool_list") === true,
  });

/** Returns the pools that the user can choose from; none if the cluster has only the default pool. */
export function usePoolChoices(): Pool[] {
  const { data: pools = [] } = usePools();
  const named = pools.filter(pool => pool.name !== DEFAULT_POOL);
  const allowed = usePermissions(named.map(({ uid }) => ({ permission: "pool_use", uid })));
  if (named.length === 0) return [];
  return pools.filter(pool => pool.name === DEFAULT_POOL || allowed?.[named.indexOf(pool)]);
}
