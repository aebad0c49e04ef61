import { useQueryClient } from "@tanstack/react-query";
import { useCallback, useEffect, useRef, useState } from "react";
import type { Chunk, Output, Stream } from "../../api/output.ts";
import { isCompleted } from "../../api/status.ts";
import { useCan } from "../../permissions.ts";
import { executionQuery, resultQuery } from "../queries.ts";
import { EMPTY, type Log, LogFeed, type Place } from "./feed.ts";

export interface FollowedLog extends Log {
  output: Output;
  /** Reads lines before the first one: a page, or all from this line on. */
  readEarlier: (until?: Place) => Promise<void>;
  /** Begins anew with the last lines. */
  showEnd: () => void;
}

/** Follows an output while the page is visible. `isWanted` says that somebody looks at it. */
export function useLog({ id, below, onlyErrors }: Output, isWanted: boolean): FollowedLog {
  const client = useQueryClient();
  const [log, setLog] = useState<Log>(EMPTY);
  const feed = useRef<LogFeed>(undefined);
  const [round, setRound] = useState(0);
  const canFollow = useCan("stream_view");
  // biome-ignore lint/correctness/useExhaustiveDependencies: each round begins anew.
  useEffect(() => {
    if (!isWanted || canFollow === undefined) return;
    const readResult = async (): Promise<Chunk[]> =>
      below ? [] : chunksOf(await client.fetchQuery(resultQuery(id, "ended")).catch(() => null), onlyErrors);
    const isOver = async (): Promise<boolean> => {
      const execution = await client.fetchQuery({ ...executionQuery(id), staleTime: 0 }).catch(() => null);
      return execution !== null && isCompleted(execution.status);
    };
    const current = new LogFeed({ id, below, onlyErrors }, setLog, readResult, isOver);
    feed.current = current;
    // A browser has few connections to a host: hidden pages leave theirs to others.
    const update = (): void => {
      if (document.visibilityState === "hidden") current.close();
      else current.open(canFollow);
    };
    setLog(EMPTY);
    update();
    document.addEventListener("visibilitychange", update);
    return () => {
      document.removeEventListener("visibilitychange", update);
      current.stop();
    };
  }, [client, id, below, onlyErrors, isWanted, canFollow, round]);
  const readEarlier = useCallback(async (until?: Place) => feed.current?.readEarlier(until), []);
  const showEnd = useCallback(() => setRound(round => round + 1), []);
  return { ...log, output: { id, below, onlyErrors }, readEarlier, showEnd };
}

/** Returns the output that a result contains. */
function chunksOf(result: unknown, onlyErrors: boolean): Chunk[] {
  if (typeof result !== "object" || result === null) return [];
  const streams: Stream[] = onlyErrors ? ["stderr"] : ["stdout", "stderr"];
  return streams.flatMap(stream => {
    const data = (result as Record<string, unknown>)[stream];
    return typeof data === "string" && data ? [{ id: stream, timestamp: "", output_type: stream, data }] : [];
  });
}
