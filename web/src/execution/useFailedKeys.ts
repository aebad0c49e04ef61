import { type InfiniteData, type QueryClient, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { isFailed } from "../api/status.ts";
import type { ItemPage, Workflow } from "../api/workflow.ts";
import { useKeys } from "../ui/keys.ts";
import { decisiveOf } from "./timeline/tasks.ts";

/** Returns the failed tasks and items of a workflow and of those below it, as far as they were read. */
function failedBelow(client: QueryClient, id: string): string[] {
  const workflow = client.getQueryData<Workflow>(["workflow", id]);
  return (workflow?.tasks ?? [])
    .filter(task => isFailed(task.status))
    .flatMap(task => {
      const items = client.getQueryData<InfiniteData<ItemPage>>(["items", id, task.id, true]);
      return items?.pages.flatMap(page => page.rows) ?? decisiveOf(task) ?? [];
    })
    .flatMap(row => {
      const below = row.isWorkflow ? failedBelow(client, row.id) : [];
      return below.length > 0 ? below : [row.id];
    });
}

/** Selects the next failed task with `n`, and the one before with `N`. */
export function useFailedKeys(root: string, selected: string): void {
  const client = useQueryClient();
  const navigate = useNavigate({ from: "/executions/$id" });
  const select = (by: 1 | -1): void => {
    const failed = failedBelow(client, root);
    const now = failed.indexOf(selected);
    const next = now < 0 && by < 0 ? failed.length - 1 : (now + by + failed.length) % failed.length;
    const task = failed[next];
    if (task) void navigate({ search: old => ({ ...old, task, line: undefined }), replace: true });
  };
  useKeys([
    { key: "n", does: "Next failure", run: () => select(1) },
    { key: "N", does: "Previous failure", run: () => select(-1) },
  ]);
}
