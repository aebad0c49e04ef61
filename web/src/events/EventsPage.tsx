import { keepPreviousData, useInfiniteQuery, useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { eventsAddress, listEvents } from "../api/events.ts";
import { every } from "../api/every.ts";
import { useLiveList } from "../live/lists.ts";
import { triggerTypesQuery } from "../rules/queries.ts";
import { UntilField } from "../time/UntilField.tsx";
import { CopyButton } from "../ui/CopyButton.tsx";
import { quote } from "../ui/commands.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { usePointerRest } from "../ui/usePointerRest.ts";
import { EventTable } from "./EventTable.tsx";
import { type EventsSearch, toFilter } from "./search.ts";
import { useTriggerNames } from "./triggerNames.ts";
import "./events.css";

const route = getRouteApi("/events");

/** How often new events are asked for besides: they may have come while the pointer moved. */
const REFRESH_INTERVAL = 5000;

/** The events that came, newest first, with what rules made of them. */
export function EventsPage(): ReactNode {
  const search = route.useSearch();
  const scroller = useRef<HTMLDivElement>(null);
  const [isPaused, setPaused] = useState(false);
  const [isAtTop, setAtTop] = useState(true);
  const list = useInfiniteQuery({
    queryKey: ["events", search],
    queryFn: ({ pageParam, signal }) => listEvents(toFilter(search, Date.now()), pageParam, signal),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: page => page.next ?? undefined,
    placeholderData: keepPreviousData,
    // Nothing moves under the pointer of somebody who reads further down.
    refetchInterval: query =>
      !isPaused && isAtTop && (query.state.data?.pages.length ?? 0) <= 1 && every(REFRESH_INTERVAL)(query),
  });
  const [onPointerMove, isPointerAtRest] = usePointerRest();
  const follows = !isPaused && isAtTop && (list.data?.pages.length ?? 0) <= 1;
  useLiveList("triggerinstances", query => query.queryKey[0] === "events" && follows && isPointerAtRest());
  const rows = list.data?.pages.flatMap(page => page.rows) ?? [];
  const { hasNextPage, isFetching, fetchNextPage } = list;
  // A search goes on until it has found something, or has read everything.
  const isSearching = hasNextPage && list.data?.pages.at(-1)?.rows.length === 0;
  useEffect(() => {
    if (isSearching && !isFetching) void fetchNextPage();
  }, [isSearching, isFetching, fetchNextPage]);
  return (
    <div className="events">
      <header>
        <h1>Events</h1>
        <Conditions search={search} />
        <Link to="/triggers" className="button">
          Triggers
        </Link>
        <CopyButton text={() => commandFor(search)} name="Copy as command" />
        <button
          type="button"
          className="button quiet"
          aria-pressed={isPaused}
          onClick={() => setPaused(!isPaused)}
        >
          <Icon name={isPaused ? "play" : "pause"} />
          {isPaused ? "Resume" : "Pause"}
        </button>
      </header>
      <div
        className="long-list event-list"
        ref={scroller}
        aria-busy={list.isPlaceholderData}
        onPointerMove={onPointerMove}
        onScroll={event => setAtTop(event.currentTarget.scrollTop === 0)}
      >
        {list.isPending && <Skeleton />}
        {list.error && (
          <Failure
            error={list.error}
            retry={list.refetch}
            asOf={list.data ? list.dataUpdatedAt : undefined}
          />
        )}
        {rows.length > 0 && (
          <EventTable
            rows={rows}
            scroller={scroller}
            onEnd={() => {
              if (hasNextPage && !isFetching) void fetchNextPage();
            }}
          />
        )}
        {list.isSuccess && rows.length === 0 && (hasNextPage ? <Skeleton /> : <Nothing search={search} />)}
      </div>
    </div>
  );
}

/** Returns a call of the API that lists the same events. */
function commandFor(search: EventsSearch): string {
  const url = location.origin + eventsAddress(toFilter(search, Date.now()));
  return `curl ${quote(url)} -H "St2-Api-Key: $ST2_API_KEY"`;
}

function Conditions({ search }: { search: EventsSearch }): ReactNode {
  const navigate = route.useNavigate();
  const { data: types = [] } = useQuery(triggerTypesQuery);
  const nameOf = useTriggerNames();
  const change = (changed: { [Name in keyof EventsSearch]: EventsSearch[Name] | undefined }): void =>
    void navigate({ search: old => ({ ...old, ...changed }), replace: true });
  return (
    <>
      <SearchField
        name="Search payloads"
        placeholder="Search payloads"
        text={search.q ?? ""}
        onChange={q => change({ q })}
      />
      <select
        className="input"
        aria-label="Trigger"
        value={search.trigger ?? search.type ?? ""}
        onChange={event => change({ type: event.target.value || undefined, trigger: undefined })}
      >
        <option value="">All triggers</option>
        {search.trigger && <option value={search.trigger}>{nameOf(search.trigger)}</option>}
        {types.map(type => (
          <option key={type.ref}>{type.ref}</option>
        ))}
      </select>
      <UntilField until={search.until} onChange={until => change({ until })} />
    </>
  );
}

function Nothing({ search }: { search: EventsSearch }): ReactNode {
  if (Object.keys(search).length > 0) {
    return (
      <Notice title="No results">
        <Link to="/events" className="button">
          Clear filters
        </Link>
      </Notice>
    );
  }
  return (
    <Notice title="No events yet">
      <p>Events come from sensors, webhooks and timers.</p>
      <Link to="/triggers" className="button">
        View triggers
      </Link>
    </Notice>
  );
}
