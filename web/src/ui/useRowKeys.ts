import { type RefObject, useEffect, useLayoutEffect } from "react";
import { useKeys } from "./keys.ts";

/** Address of the row that had the focus when its list was left: somebody who comes back goes on from there. */
let left: string | null = null;

/** Returns the first link of each row of a table, list or tree, or what shows and hides the rows below it. */
function stopsIn(area: HTMLElement | null): HTMLElement[] {
  const rows = [...(area?.querySelectorAll("tbody tr, li") ?? [])];
  const stops = rows.flatMap(row => row.querySelector<HTMLElement>(":scope > details > summary, a") ?? []);
  return stops.filter(stop => stop.checkVisibility());
}

/** Makes the arrows, `j` and `k` lead from row to row of what is in `area`. Enter opens the row. */
export function useRowKeys(area: RefObject<HTMLElement | null>): void {
  const move = (by: number): void => {
    const stops = stopsIn(area.current);
    // A row of a tree also has those below it.
    const focused = stops.findLastIndex(stop => stop.closest("tr, li")?.contains(document.activeElement));
    stops[focused < 0 ? 0 : Math.min(stops.length - 1, Math.max(0, focused + by))]?.focus();
  };
  useKeys([
    { key: "j", does: "Next row", run: () => move(1) },
    { key: "k", does: "Previous row", run: () => move(-1) },
    { key: "ArrowDown", does: "Next row", run: () => move(1) },
    { key: "ArrowUp", does: "Previous row", run: () => move(-1) },
  ]);
  useLayoutEffect(
    () => () => {
      const focused = stopsIn(area.current).find(stop => stop === document.activeElement);
      if (focused instanceof HTMLAnchorElement) left = focused.href;
    },
    [area],
  );
  // Without dependencies, as the rows may come later than the page.
  useEffect(() => {
    // After a click on another link, the focus is there.
    if (left === null || document.activeElement !== document.body) return;
    const stop = stopsIn(area.current).find(stop => stop instanceof HTMLAnchorElement && stop.href === left);
    if (!stop) return;
    left = null;
    stop.focus();
  });
}
