import { keepPreviousData, useInfiniteQuery, useQueryClient } from "@tanstack/react-query";
import { useCallback, useEffect, useMemo, useRef, useState } from "react";
import { isForbidden } from "../api/every.ts";
import { listExecutions, type Row, readRows } from "../api/executions.ts";
import { isCompleted } from "../api/status.ts";
import type { Message } from "../live/connection.ts";
import { useLive } from "../live/live.ts";
import {
  applyChanges,
  catchUp,
  type Fresh,
  type List,
  NOTHING_FRESH,
  type Pages,
  rowsOf,
  showFresh,
} from "./merge.ts";
import { type ListSearch, toFilter } from "./search.ts";

/**
 * Reads a list of executions, and follows what happens to them unless it is paused. New ones appear at once if `canMove`
 * returns `true`, which has to be the same function each time. Otherwise they wait for `showFresh`.
 */
export function useList(search: ListSearch, isPaused: boolean, canMove: () => boolean) {
  const client = useQueryClient();
  const queryKey = useMemo(() => ["executions", search], [search]);
  const query = useInfiniteQuery({
    queryKey,
    queryFn: ({ pageParam, signal }) =>
      listExecutions(toFilter(search, Date.now()), { after: pageParam, signal }),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: page => page.next ?? undefined,
    placeholderData: keepPreviousData,
    // Events tell what has changed, and `readAgain` reads what they didn't tell.
    staleTime: Number.POSITIVE_INFINITY,
    // All rows would be compared with those that were at their places before, and copied.
    structuralSharing: false,
  });
  const { refetch, isFetching } = query;
  const isRefused = isForbidden(query.error);

  const [fresh, setFresh] = useState<Fresh>(NOTHING_FRESH);
  /** The same at this moment, for changes that come before the next rendering. */
  const latestFresh = useRef(fresh);
  const latestKey = useRef(queryKey);
  /** What came while a part of the list was read: the answer replaces the whole list, and may be older. */
  const missed = useRef<Row[]>([]);
  const hasLost = useRef(false);
  const isReading = useCallback(() => client.isFetching({ queryKey, exact: true }) > 0, [client, queryKey]);

  const change = useCallback(
    (how: (list: List) => List, showsFresh = canMove()) => {
      const pages = client.getQueryData<Pages>(queryKey);
      // An answer may come when the page shows another list already.
      if (!pages || latestKey.current !== queryKey) return;
      const list = how({ pages, fresh: latestFresh.current });
      const shown = showsFresh ? showFresh(list) : list.pages;
      if (shown !== pages) client.setQueryData<Pages>(queryKey, shown);
      if (showsFresh && isReading()) missed.current.push(...list.fresh.rows);
      latestFresh.current = showsFresh ? NOTHING_FRESH : list.fresh;
      setFresh(latestFresh.current);
      if (showsFresh && list.fresh.hasGap) void refetch();
    },
    [client, queryKey, canMove, isReading, refetch],
  );
  const showChanges = useCallback(
    (rows: Row[]) => change(list => applyChanges(list, rows, toFilter(search, Date.now()))),
    [change, search],
  );
  /** Reads the first page, and the rows further down that may have changed: the whole list may be long. */
  const readAgain = useCallback(async () => {
    const filter = toFilter(search, Date.now());
    const pages = client.getQueryData<Pages>(queryKey);
    // Durations grow, so the order changes everywhere.
    if (!pages || filter.longestFirst) {
      void refetch();
      return;
    }
    const open = rowsOf(pages).filter(row => !isCompleted(row.status));
    try {
      const [first, others] = await Promise.all([listExecutions(filter), readRows(open.map(row => row.id))]);
      change(list => catchUp(list, first, others, filter));
      hasLost.current = isReading();
    } catch {
      // That says on the page what is wrong, and how old the rows are.
      void refetch();
    }
  }, [change, client, isReading, queryKey, search, refetch]);

  useEffect(() => {
    latestKey.current = queryKey;
    latestFresh.current = NOTHING_FRESH;
    setFresh(NOTHING_FRESH);
    missed.current = [];
    hasLost.current = false;
    // Nobody has followed a list that was left.
    if (client.getQueryData(queryKey)) void readAgain();
  }, [client, queryKey, readAgain]);
  const onMessage = useCallback(
    (message: Message) => {
      if (isPaused || isRefused) return;
      const catchUpSoon = (): void => {
        if (isReading()) hasLost.current = true;
        else void readAgain();
      };
      if (message.kind === "rows") {
        if (isReading()) missed.current.push(...message.rows);
        showChanges(message.rows);
        // Only the server knows whether the host is among those that a row leaves out.
        if (search.host && message.rows.some(row => row.hasMoreHosts)) catchUpSoon();
      } else if (message.kind === "lost") {
        catchUpSoon();
      }
    },
    [isPaused, isReading, isRefused, readAgain, search.host, showChanges],
  );
  useLive(onMessage);
  useEffect(() => {
    if (isFetching) return;
    if (missed.current.length > 0) showChanges(missed.current);
    missed.current = [];
    if (hasLost.current) void readAgain();
    hasLost.current = false;
  }, [isFetching, readAgain, showChanges]);

  const rows = useMemo(() => rowsOf(query.data), [query.data]);
  const total = query.data?.pages[0]?.total ?? null;
  const showAll = useCallback(() => change(list => list, true), [change]);
  return { query, rows, total, fresh, showFresh: showAll, readAgain };
}
