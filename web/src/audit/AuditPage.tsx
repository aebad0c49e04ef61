import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useRef } from "react";
import { auditAddress, listAudit } from "../api/audit.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { quote } from "../ui/commands.ts";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { AuditTable } from "./AuditTable.tsx";
import { Conditions } from "./Conditions.tsx";
import { toFilter } from "./search.ts";
import "./audit.css";

const route = getRouteApi("/audit");

/** Who did what, from where, and with which outcome; the latest first. */
export function AuditPage(): ReactNode {
  const search = route.useSearch();
  const scroller = useRef<HTMLDivElement>(null);
  const list = useInfiniteQuery({
    queryKey: ["audit", search],
    queryFn: ({ pageParam, signal }) => listAudit(toFilter(search, Date.now()), pageParam, signal),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: page => page.next ?? undefined,
    placeholderData: keepPreviousData,
  });
  // Nodes that are one release older repeat the first page.
  const entries = [
    ...new Map(list.data?.pages.flatMap(page => page.entries).map(one => [one.id, one])).values(),
  ];
  const { hasNextPage, isFetching, fetchNextPage } = list;
  const command = (): string =>
    `curl ${quote(location.origin + auditAddress(toFilter(search, Date.now())))} -H "St2-Api-Key: $ST2_API_KEY"`;
  return (
    <div className="audit">
      <header>
        <h1>Audit log</h1>
        <Conditions search={search} />
        <CopyButton text={command} name="Copy as command" />
        <button
          type="button"
          className="button quiet"
          aria-label="Refresh"
          title="Refresh"
          disabled={isFetching}
          onClick={() => void list.refetch()}
        >
          <Icon name="rerun" />
        </button>
      </header>
      <div className="long-list audit-list" ref={scroller} aria-busy={list.isPlaceholderData}>
        {list.isPending && <Skeleton />}
        {list.error && (
          <Failure
            error={list.error}
            retry={list.refetch}
            asOf={list.data ? list.dataUpdatedAt : undefined}
          />
        )}
        {entries.length > 0 && (
          <AuditTable
            entries={entries}
            scroller={scroller}
            onEnd={() => {
              if (hasNextPage && !isFetching) void fetchNextPage();
            }}
          />
        )}
        {list.isSuccess && entries.length === 0 && (
          <Notice title={Object.keys(search).length > 0 ? "No results" : "No audit events yet"}>
            {Object.keys(search).length > 0 && (
              <Link to="/audit" className="button">
                Clear filters
              </Link>
            )}
          </Notice>
        )}
      </div>
    </div>
  );
}
