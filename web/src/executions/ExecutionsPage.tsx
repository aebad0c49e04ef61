import { getRouteApi } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useEffect, useMemo, useRef, useState } from "react";
import { Announcement } from "../ui/Announcement.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import { useKeys } from "../ui/keys.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { POINTER_REST, usePointerRest } from "../ui/usePointerRest.ts";
import { useStable } from "../ui/useStable.ts";
import { Chart } from "./chart/Chart.tsx";
import { useHistogram } from "./chart/useHistogram.ts";
import { commandFor } from "./command.ts";
import { FilterBar } from "./FilterBar.tsx";
import { ListMenu } from "./ListMenu.tsx";
import { rowsOf } from "./merge.ts";
import { Nothing } from "./Nothing.tsx";
import { Preview } from "./preview/Preview.tsx";
import { usePreview } from "./preview/usePreview.ts";
import { SelectionBar } from "./SelectionBar.tsx";
import { conditionsOf } from "./search.ts";
import type { Selected } from "./selection.ts";
import { Table } from "./Table.tsx";
import { useList } from "./useList.ts";
import { ViewsMenu } from "./ViewsMenu.tsx";
import "./executions.css";

const route = getRouteApi("/executions");

/** Further rows are read when so many are left below the rendered ones. */
const END_ROWS = 10;

/** The list of executions, newest first. */
export function ExecutionsPage(): ReactNode {
  const search = route.useSearch({ select: conditionsOf, structuralSharing: true });
  const scroller = useRef<HTMLDivElement>(null);
  const preview = usePreview(scroller);
  const [onPointerMove, isPointerAtRest] = usePointerRest();
  const [isPaused, setPaused] = useState(false);
  const [selected, setSelected] = useState<Selected>(new Set());
  const lastRow = useRef(0);
  // biome-ignore lint/correctness/useExhaustiveDependencies: another list has no selected rows, and begins at its top.
  useEffect(() => {
    setSelected(new Set());
    lastRow.current = 0;
  }, [search]);
  /** Nothing moves under the pointer, nor what is selected, nor what somebody reads further down. */
  const canMove = useStable(
    () => scroller.current?.scrollTop === 0 && selected !== "all" && selected.size === 0 && isPointerAtRest(),
  );
  const list = useList(search, isPaused, canMove);
  const { query, rows, total, fresh, showFresh, readAgain } = list;
  const { hasNextPage, isFetching, fetchNextPage } = query;
  const isRead = query.isError || (query.data !== undefined && !query.isPlaceholderData);
  const histogram = useHistogram(search, isRead);
  const hasFresh = fresh.rows.length > 0;
  useEffect(() => {
    if (!hasFresh) return;
    const timer = setInterval(() => canMove() && showFresh(), POINTER_REST);
    return () => clearInterval(timer);
  }, [hasFresh, canMove, showFresh]);

  const count = query.data ? (total === null ? foundText(rows.length, hasNextPage) : countText(total)) : "";
  const selectAll = async (): Promise<void> => {
    if (total !== null && hasNextPage) {
      setSelected("all");
      return;
    }
    // The server can't match a text or a duration by itself, so all rows are loaded.
    let all = query.data;
    for (let hasMore = hasNextPage; hasMore;) {
      const next = await fetchNextPage();
      all = next.data;
      hasMore = next.hasNextPage && !next.isError;
    }
    setSelected(new Set(rowsOf(all).map(row => row.id)));
  };
  const chosen = useMemo(
    () => (selected === "all" ? new Set(rows.map(row => row.id)) : selected),
    [selected, rows],
  );
  const isEverything = selected === "all" || (!hasNextPage && rows.every(row => selected.has(row.id)));
  const toggleAll = useStable((): void => (isEverything ? setSelected(new Set()) : void selectAll()));
  useKeys([{ key: "a", does: "Select or deselect all", run: toggleAll }]);
  // Changes take a moment to draw. The browser does it in steps, and whatever somebody does comes first.
  const isFormer = query.isPlaceholderData;
  const present = useMemo(() => ({ search, isFormer, rows }), [search, isFormer, rows]);
  const drawn = useDeferredValue(present);
  const isSameList = drawn.search === search && drawn.isFormer === isFormer && drawn.rows.length > 0;
  const readMore = useStable((): void => {
    const isAtEnd = lastRow.current >= rows.length - END_ROWS;
    if (isAtEnd && hasNextPage && !isFetching && !query.isError) void fetchNextPage();
  });
  // biome-ignore lint/correctness/useExhaustiveDependencies: more rows may still end in view, and a search may find none yet.
  useEffect(readMore, [rows.length, hasNextPage, isFetching, query.isError]);
  const onScroll = useStable((last: number): void => {
    lastRow.current = last;
    readMore();
  });
  return (
    <div className="executions">
      <header>
        <h1 className="offscreen">Executions</h1>
        <FilterBar search={search} histogram={histogram} />
        <div className="list-end">
          {total === null && hasNextPage && <span>{count}</span>}
          {rows.length > 0 && (
            <button
              type="button"
              className="button quiet select-all"
              aria-pressed={isEverything}
              onClick={toggleAll}
            >
              Select all {total === null && hasNextPage ? null : count}
            </button>
          )}
          <Announcement text={count && `${count} executions`} />
          <CopyButton text={() => commandFor(search, location.origin, Date.now())} name="Copy as command" />
          <ViewsMenu search={search} />
          <ListMenu search={search} />
          {rows.length > 0 && (
            <button
              type="button"
              className="button quiet"
              aria-label="Preview"
              aria-pressed={preview.id !== undefined}
              title="Toggle preview pane"
              onClick={() => preview.show(preview.id ? null : (rows[0]?.id ?? null))}
            >
              <Icon name="pane" />
            </button>
          )}
          <button
            type="button"
            className="button quiet"
            aria-pressed={isPaused}
            title={isPaused ? "Resume live updates" : "Pause live updates"}
            onClick={() => {
              setPaused(!isPaused);
              if (isPaused) void readAgain();
            }}
          >
            <Icon name={isPaused ? "play" : "pause"} />
            {isPaused ? "Resume" : "Pause"}
          </button>
        </div>
      </header>
      <Chart search={search} histogram={histogram} />
      {chosen.size > 0 && (
        <SelectionBar
          search={search}
          rows={rows.filter(row => chosen.has(row.id))}
          isAll={selected === "all"}
          total={total}
          onClear={() => setSelected(new Set())}
        />
      )}
      {hasFresh && (
        <button
          type="button"
          className="button primary fresh"
          onClick={() => {
            showFresh();
            scroller.current?.scrollTo({ top: 0 });
          }}
        >
          {fresh.rows.length}
          {fresh.hasGap && "+"} new
        </button>
      )}
      <div className="list-body">
        <div
          className="long-list execution-list"
          ref={scroller}
          aria-busy={isFormer}
          onPointerMove={onPointerMove}
        >
          {query.isPending && <Skeleton />}
          {query.error && (
            <Failure
              error={query.error}
              retry={query.refetch}
              asOf={query.data ? query.dataUpdatedAt : undefined}
            />
          )}
          {rows.length > 0 && (
            <Table
              rows={isSameList ? drawn.rows : rows}
              total={total}
              sort={search.sort}
              showsApprovers={search.host !== undefined}
              selected={chosen}
              onSelect={setSelected}
              areAllSelected={isEverything}
              onToggleAll={toggleAll}
              scroller={scroller}
              onScroll={onScroll}
              previewed={preview.id}
              onPreview={preview.show}
            />
          )}
          {query.isSuccess && rows.length === 0 && (hasNextPage ? <Skeleton /> : <Nothing search={search} />)}
        </div>
        {preview.id && <Preview id={preview.id} onClose={() => preview.show(null)} />}
      </div>
    </div>
  );
}

/** Largest number that the server counts. */
const MAX_COUNTED = 100_000;

function foundText(count: number, hasMore: boolean): string {
  return hasMore ? `${count.toLocaleString("en")} so far` : count.toLocaleString("en");
}

function countText(total: number): string {
  return total >= MAX_COUNTED ? "100,000+" : total.toLocaleString("en");
}
