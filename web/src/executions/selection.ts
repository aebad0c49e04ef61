import type { BulkSelection } from "../api/bulk.ts";
import type { Row } from "../api/executions.ts";
import { cancelExecution, changeStatus, rerunExecution } from "../api/executions.ts";
import { isCancelable, isCompleted, STATUSES } from "../api/status.ts";
import { type ListSearch, statusesOf, toFilter } from "./search.ts";

/** Most rows that are changed one by one. For more, the server does the work. */
export const MAX_SELECTED = 200;

/** Chosen rows: by their ids, or everything that matches the list's conditions, loaded or not. */
export type Selected = ReadonlySet<string> | "all";

/** What decides whether something can be done with an execution. */
type Kind = Pick<Row, "status" | "isWorkflow">;

/** What can be done with several executions at once. It takes the permission on their actions. */
export const OPERATIONS = {
  cancel: {
    name: "Cancel",
    permission: "execution_stop",
    fits: (row: Kind) => isCancelable(row.status),
    run: cancelExecution,
  },
  pause: {
    name: "Pause",
    permission: "execution_stop",
    fits: (row: Kind) => row.isWorkflow && row.status === "running",
    run: (id: string) => changeStatus(id, "pausing"),
  },
  resume: {
    name: "Resume",
    permission: "execution_stop",
    fits: (row: Kind) => row.isWorkflow && row.status === "paused",
    run: (id: string) => changeStatus(id, "resuming"),
  },
  rerun: {
    name: "Re-run",
    permission: "action_execute",
    fits: (row: Kind) => isCompleted(row.status),
    run: async (id: string) => void (await rerunExecution(id, {})),
  },
} as const;

export type Operation = keyof typeof OPERATIONS;

/** Returns what can be done with at least one of the executions. */
export function operationsFor(kinds: Kind[]): Operation[] {
  return (Object.keys(OPERATIONS) as Operation[]).filter(name => kinds.some(OPERATIONS[name].fits));
}

/** Returns the kinds of executions that a list with these conditions may have. */
export function kindsIn(search: ListSearch): Kind[] {
  const statuses = statusesOf(search);
  return (statuses.length > 0 ? statuses : STATUSES).map(status => ({ status, isWorkflow: true }));
}

/** Returns everything that the list shows or would show further down. What begins from now on isn't meant. */
export function everythingIn(search: ListSearch, rows: Row[], now: number): BulkSelection {
  const filter = toFilter(search, now);
  // The server can't match by text or duration, and without these conditions it would change more.
  if (filter.text || filter.over) return { ids: rows.map(row => row.id) };
  // The rows have the server's times, whatever the browser's clock says.
  const newest = search.sort === undefined ? (rows[0]?.started ?? now) : now;
  return { filter: { ...filter, before: Math.min(filter.before ?? Number.POSITIVE_INFINITY, newest + 1) } };
}

/** Returns the selection after a click on the row at `index`; `from` is the row clicked before, if Shift is held. */
export function select(
  selected: ReadonlySet<string>,
  ids: string[],
  index: number,
  from: number | null,
): ReadonlySet<string> {
  const next = new Set(selected);
  const id = ids[index];
  if (id === undefined) return next;
  const isOn = !selected.has(id);
  const [first, last] = [Math.min(index, from ?? index), Math.max(index, from ?? index)];
  for (const other of ids.slice(first, last + 1)) {
    if (isOn) next.add(other);
    else next.delete(other);
  }
  return next;
}
