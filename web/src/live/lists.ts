/** Lists other than those of executions are read again when the stream says that they have changed. */
import { type Query, useQueryClient } from "@tanstack/react-query";
import { useMemo } from "react";
import { isForbidden } from "../api/every.ts";
import { useStable } from "../ui/useStable.ts";
import type { Collection, Message } from "./connection.ts";
import { useLive } from "./live.ts";

/** Shortest pause after a list was read, in milliseconds. */
const MIN_PAUSE = 500;
/** The pause is at least so many times as long as the reading took: a list may change all the time. */
const PAUSE_FACTOR = 4;

/** Returns a function that calls `read` at once, or once more after a pause if it has just been called. */
export function paced(read: () => Promise<unknown>): () => void {
  let isBusy = false;
  let isWanted = false;
  const ask = (): void => {
    isWanted = isBusy;
    if (isBusy) return;
    isBusy = true;
    const begin = performance.now();
    const end = (): void => {
      isBusy = false;
      if (isWanted) ask();
    };
    void read().finally(() =>
      setTimeout(end, Math.max(MIN_PAUSE, PAUSE_FACTOR * (performance.now() - begin))),
    );
  };
  return ask;
}

/** Reads the queries that `isAffected` selects again whenever something changes in a collection. */
export function useLiveList(collection: Collection, isAffected: (query: Query) => boolean): void {
  const client = useQueryClient();
  const predicate = useStable((query: Query) => isAffected(query) && !isForbidden(query.state.error));
  useLive(
    useMemo(() => {
      const read = paced(async () => {
        // A first answer that is on its way may be older than the change, and wouldn't be asked for again.
        const reading = client.getQueryCache().findAll({ predicate, fetchStatus: "fetching" });
        await Promise.allSettled(reading.map(query => query.promise));
        await client.invalidateQueries({ predicate });
      });
      return (message: Message) => {
        if (message.kind === "lost" || (message.kind === "collections" && message.names.includes(collection)))
          read();
      };
    }, [client, collection, predicate]),
  );
}

/** Selects queries by the first part of their keys. Statistics take the server longer, and have intervals of their own. */
const named =
  (...names: string[]) =>
  ({ queryKey: [name, part] }: Query): boolean =>
    names.includes(String(name)) && part !== "activity";

/** Keeps the lists up to date that several pages use. Forms never change by themselves. */
export function useLiveLists(): void {
  useLiveList("actions", named("actions"));
  useLiveList("keys", named("keys"));
  useLiveList(
    "packs",
    named("packs", "pack setups", "pack states", "pack nodes", "pack drift", "pack revisions"),
  );
  useLiveList("policies", named("policies"));
  useLiveList("rules", named("rules", "triggers", "webhooks"));
  useLiveList("sensortypes", named("sensors"));
  useLiveList("sensor_states", named("sensor reports"));
  useLiveList("triggertypes", named("trigger types"));
}
