import {
  infiniteQueryOptions,
  keepPreviousData,
  queryOptions,
  useMutation,
  useQueryClient,
} from "@tanstack/react-query";
import { getHost, listHosts, listSshKeys } from "../api/hosts.ts";

/** Runs record host keys, and a maintenance can end by itself. */
export const REFRESH_INTERVAL = 10_000;

export const hostsQuery = (search: string) =>
  infiniteQueryOptions({
    queryKey: ["hosts", "list", search],
    queryFn: ({ pageParam, signal }) => listHosts(search, pageParam, signal),
    initialPageParam: 0,
    getNextPageParam: ({ entries, total }, _, offset) =>
      entries.length > 0 && offset + entries.length < total ? offset + entries.length : undefined,
    placeholderData: keepPreviousData,
    staleTime: 0,
  });

export const hostQuery = (name: string) =>
  queryOptions({
    queryKey: ["hosts", "one", name],
    queryFn: ({ signal }) => getHost(name, signal),
    staleTime: 0,
    refetchInterval: REFRESH_INTERVAL,
  });

export const sshKeysQuery = queryOptions({
  queryKey: ["hosts", "keys"],
  queryFn: ({ signal }) => listSshKeys(signal),
});

/** Returns a mutation after which hosts and keys are read again. */
export function useHostChange<Result, Input = void>(mutationFn: (input: Input) => Promise<Result>) {
  const client = useQueryClient();
  return useMutation({ mutationFn, onSettled: () => client.invalidateQueries({ queryKey: ["hosts"] }) });
}
