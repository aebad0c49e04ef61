/** What the designer has in its address. */
export interface DesignerSearch {
  /** The selected task, or the one at which the selected edge begins. */
  task?: string;
  /** ID of the selected edge. */
  edge?: string;
  /** The execution whose values are shown. */
  run?: string;
  view?: "graph" | "split" | "yaml";
  panel?: "tests" | "settings";
}

export function parseDesignerSearch(search: Record<string, unknown>): DesignerSearch {
  const { task, edge, run, panel } = search;
  // Links of earlier releases have `only`.
  const view = search.view ?? (search.only === "text" ? "yaml" : undefined);
  return {
    task: typeof task === "string" && task ? task : undefined,
    edge: typeof edge === "string" && edge ? edge : undefined,
    run: /^[0-9a-f]{24}$/.test(String(run)) ? String(run) : undefined,
    view: view === "graph" || view === "split" || view === "yaml" ? view : undefined,
    panel: panel === "tests" || panel === "settings" ? panel : undefined,
  };
}
