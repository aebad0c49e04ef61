import { useInfiniteQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Row } from "../../api/executions.ts";
import { type ItemPage, listItems } from "../../api/workflow.ts";
import { rowNamer } from "./itemNames.ts";

function useGroup(parent: string | null | undefined, task: string, failed: boolean, isWanted: boolean) {
  return useInfiniteQuery({
    queryKey: ["items", parent, task, failed],
    queryFn: ({ pageParam, signal }) => listItems(task, { failed, offset: pageParam }, signal),
    initialPageParam: 0,
    getNextPageParam: (last: ItemPage, pages) => {
      const read = pages.reduce((count, page) => count + page.rows.length, 0);
      return last.rows.length > 0 && read < last.total ? read : undefined;
    },
    enabled: isWanted,
  });
}

/** The failed items of a task, or the others, as far as they are loaded. */
export type ItemGroup = ReturnType<typeof useGroup>;

interface Items {
  failed: ItemGroup;
  others: ItemGroup;
  nameOf: (item: Row) => string;
}

/** Loads the items of a task instance of the workflow `parent`, and names them. */
export function useItems(parent: string | null | undefined, task: string, hasFailed: boolean): Items {
  const failed = useGroup(parent, task, true, hasFailed);
  const others = useGroup(parent, task, false, true);
  const name = useMemo(() => {
    const rows = [failed.data, others.data].flatMap(data => data?.pages ?? []).flatMap(page => page.rows);
    return rowNamer(rows);
  }, [failed.data, others.data]);
  return { failed, others, nameOf: item => name(item) || `Item ${item.task?.item ?? ""}` };
}
