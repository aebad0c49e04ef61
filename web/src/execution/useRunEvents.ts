import { type Query, useQuery, useQueryClient } from "@tanstack/react-query";
import { useCallback, useEffect, useRef } from "react";
import { isForbidden } from "../api/every.ts";
import type { Row } from "../api/executions.ts";
import type { Inquiry } from "../api/inquiries.ts";
import { isCompleted, type Status } from "../api/status.ts";
import type { Workflow, WorkflowTask } from "../api/workflow.ts";
import { inquiriesQuery } from "../inquiries/queries.ts";
import type { Message } from "../live/connection.ts";
import { useLive } from "../live/live.ts";
import { useCan } from "../permissions.ts";
import { executionQuery } from "./queries.ts";

/** Queries about executions, by the first part of their keys. */
const KINDS = ["execution", "workflow", "decisive", "result", "items"];
/** The state of a workflow is read again at most this often: a thousand items change it many times a second. */
const REFRESH_INTERVAL = 1000;
/** Time between two reads for a user who may not follow the event stream. */
const POLL_INTERVAL = 1500;

/** The result of a completed execution is final, and may be many megabytes. */
function mayHaveChanged({ queryKey: [kind, , status], state }: Query): boolean {
  const isFinal = kind === "result" && !state.error && isCompleted(status as Status);
  return KINDS.includes(String(kind)) && !isFinal;
}

/** Keeps an execution and everything below it up to date while its page is shown. */
export function useRunEvents(root: string): void {
  const client = useQueryClient();
  const changed = useRef(new Set<string>());
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);

  const refresh = useCallback(() => {
    timer.current = undefined;
    for (const parent of changed.current) {
      void client.invalidateQueries({ queryKey: ["workflow", parent] });
      void client.invalidateQueries({ queryKey: ["items", parent] });
    }
    changed.current.clear();
    void client.invalidateQueries({ queryKey: ["decisive", root] });
  }, [client, root]);

  // Without the event stream, the status may be read before the tasks are. They must not contradict it.
  const status = useQuery({ ...executionQuery(root), enabled: false }).data?.status;
  const shownStatus = useRef(status);
  useEffect(() => {
    if (shownStatus.current !== undefined && shownStatus.current !== status) {
      changed.current.add(root);
      timer.current ??= setTimeout(refresh);
    }
    shownStatus.current = status;
  }, [status, root, refresh]);

  usePolling(root, status);

  const onMessage = useCallback(
    (message: Message) => {
      if (message.kind === "lost") {
        void client.invalidateQueries({ predicate: mayHaveChanged });
      }
      if (message.kind !== "rows") return;
      const byParent = new Map<string, Row[]>();
      for (const row of message.rows) {
        if (client.getQueryData(["execution", row.id])) {
          void client.invalidateQueries({ queryKey: ["execution", row.id] });
        }
        if (row.parent) byParent.set(row.parent, [...(byParent.get(row.parent) ?? []), row]);
        if (row.id === root) changed.current.add(root);
      }
      for (const [parent, rows] of byParent) {
        if (!client.getQueryData(["workflow", parent])) continue;
        client.setQueryData<Workflow>(["workflow", parent], known => known && update(known, rows));
        changed.current.add(parent);
      }
      if (changed.current.size > 0) timer.current ??= setTimeout(refresh, REFRESH_INTERVAL);
    },
    [client, refresh, root],
  );
  // Its status is in the title, which a hidden tab shows too.
  useLive(onMessage, root);
}

/**
 * Stands in for the events that a user without `stream_view` doesn't get. It reads only what the page shows, so the number
 * of requests doesn't depend on the number of items.
 */
function usePolling(root: string, status: Status | undefined): void {
  const client = useQueryClient();
  const isOver = status !== undefined && isCompleted(status);
  const isNeeded = useCan("stream_view") === false && status !== undefined;
  useQuery({
    // The end of the execution causes one last read.
    queryKey: ["polling", root, isOver],
    queryFn: async () => {
      const predicate = (query: Query): boolean => mayHaveChanged(query) && !isForbidden(query.state.error);
      await client.invalidateQueries({ predicate }, { cancelRefetch: false });
      // A finished approval must leave the page together with the status that it caused.
      if (client.getQueryData<Inquiry[]>(inquiriesQuery.queryKey)?.some(isBelow(root)))
        await client.invalidateQueries({ queryKey: inquiriesQuery.queryKey, exact: true });
      return null;
    },
    enabled: isNeeded && (!isOver || client.getQueryData(["polling", root, false]) !== undefined),
    refetchInterval: !isOver && POLL_INTERVAL,
  });
}

const isBelow = (root: string) => (inquiry: Inquiry) => inquiry.ancestors?.includes(root);

/** Shows the latest states of a workflow's children at once. Items are counted by the server. */
function update(workflow: Workflow, changed: Row[]): Workflow {
  const tasks = new Map(workflow.tasks.map(task => [task.id, task]));
  for (const row of changed) {
    const { task } = row;
    if (!task || task.item !== null) continue;
    tasks.set(task.instance, withTry(tasks.get(task.instance) ?? beginning(task.instance, task.name), row));
  }
  return { ...workflow, tasks: [...tasks.values()] };
}

function beginning(id: string, name: string): WorkflowTask {
  return {
    id,
    seq: null,
    name,
    status: "requested",
    started: null,
    ended: null,
    executions: [],
    items: null,
    before: {},
    workflow: null,
  };
}

function withTry(task: WorkflowTask, row: Row): WorkflowTask {
  const executions = [...task.executions.filter(known => known.id !== row.id), row];
  executions.sort((a, b) => a.started - b.started);
  const latest = executions.at(-1) ?? row;
  return {
    ...task,
    executions,
    status: latest.status,
    started: executions[0]?.started ?? null,
    ended: latest.ended,
  };
}
