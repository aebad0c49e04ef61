import type { RefObject } from "react";
import { useKeys } from "../../ui/keys.ts";

/** Selects the task in the next row of the timeline with `j`, and the one before with `k`. */
export function useTaskKeys(table: RefObject<HTMLTableElement | null>): void {
  const select = (by: 1 | -1): void => {
    const links = [
      ...(table.current?.querySelectorAll<HTMLAnchorElement>('tbody tr:not([data-heading="true"]) a') ?? []),
    ];
    const selected = links.findIndex(link => link.closest("tr")?.dataset.selected === "true");
    const next = links[selected < 0 && by < 0 ? links.length - 1 : selected + by];
    next?.focus();
    next?.click();
  };
  useKeys([
    { key: "j", does: "Next row", run: () => select(1) },
    { key: "k", does: "Previous row", run: () => select(-1) },
  ]);
}
