import { ROW_STATES, type RowSelection } from "../api/table.ts";

/** What is selected on the page of an execution. */
export interface RunSearch extends RowSelection {
  /** Id of the task's execution. Without it, the page shows the cause of a failure, or what runs. */
  task?: string;
  /** The selected host, if the execution has several. */
  host?: string;
  /** Without it, the page shows the table if there are several items, and otherwise the timeline. */
  as?: "timeline" | "graph";
  /** Stretch of the timeline that is shown, in milliseconds since the start, as `1500-2000`. */
  zoom?: string;
  /** `log`, `result`, … */
  show?: View;
  /** Marked lines of the log, as `214` or `214-220`. */
  line?: string;
  /** The log has only the standard error. */
  only?: "errors";
}

export const VIEWS = ["log", "result", "input", "definition", "about"] as const;
export type View = (typeof VIEWS)[number];

export function parseRunSearch(search: Record<string, unknown>): RunSearch {
  const parsed: RunSearch = {};
  const text = (name: string): string => String(search[name] ?? "");
  if (/^[0-9a-f]{24}$/.test(text("task"))) parsed.task = text("task");
  if (text("host")) parsed.host = text("host");
  if (search.as === "timeline" || search.as === "graph") parsed.as = search.as;
  const state = ROW_STATES.find(state => state === search.state);
  if (state) parsed.state = state;
  if (text("q")) parsed.q = text("q");
  if (/^[1-9]\d{0,5}$/.test(text("page"))) parsed.page = Number(text("page"));
  const view = VIEWS.find(view => view === search.show);
  if (view) parsed.show = view;
  if (/^\d+(-\d+)?$/.test(text("line"))) parsed.line = text("line");
  if (/^\d+-\d+$/.test(text("zoom"))) parsed.zoom = text("zoom");
  if (search.only === "errors") parsed.only = "errors";
  return parsed;
}
