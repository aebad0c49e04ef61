import type { KeyboardEvent, RefObject } from "react";
import { useKeys } from "../../ui/keys.ts";

type Move = [rows: number, cells: number];

const ARROWS: Record<string, Move> = {
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
};
const CELL = "a.cell";

const findAll = (element: Element | null, selector: string): HTMLElement[] => [
  ...(element?.querySelectorAll<HTMLElement>(selector) ?? []),
];
const columnOf = (link: Element): number => link.closest<HTMLTableCellElement>("td, th")?.cellIndex ?? 0;

/** Returns the neighbor of a link among those that `selector` matches. In another row, it is the nearest by column. */
function neighbor(link: HTMLElement, [rows, cells]: Move, selector: string): HTMLElement | undefined {
  const lines = findAll(link.closest("table"), "tbody")
    .map(row => findAll(row, selector))
    .filter(links => links.length > 0);
  const line = lines[lines.findIndex(links => links.includes(link)) + rows] ?? [];
  if (rows === 0) return line[line.indexOf(link) + cells];
  const distance = (other: HTMLElement): number => Math.abs(columnOf(other) - columnOf(link));
  return line.toSorted((a, b) => distance(a) - distance(b))[0];
}

/**
 * Opens the cell in the next or previous row with `j` and `k`, and the next or previous failure with `n` and `N`. Returns
 * the handler of the arrow keys, which move the focus.
 */
export function useCellKeys(table: RefObject<HTMLTableElement | null>): (event: KeyboardEvent) => void {
  const cells = (condition = ""): HTMLElement[] => findAll(table.current, CELL + condition);
  const current = (): HTMLElement | undefined => cells(":focus")[0] ?? cells('[data-selected="true"]')[0];
  const open = (link: HTMLElement | undefined): void => {
    link?.focus();
    link?.click();
  };
  const openRow = (by: 1 | -1): void => {
    const link = current();
    open(link ? neighbor(link, [by, 0], CELL) : cells()[0]);
  };
  const openFailure = (by: 1 | -1): void => {
    const failed = cells(':is([data-state="failed"], [data-state="unknown"])');
    const link = current();
    const now = link ? failed.indexOf(link) : -1;
    open(failed.at(now < 0 && by < 0 ? -1 : (now + by) % failed.length));
  };
  useKeys([
    { key: "j", does: "Next row", run: () => openRow(1) },
    { key: "k", does: "Previous row", run: () => openRow(-1) },
    { key: "n", does: "Next failure", run: () => openFailure(1) },
    { key: "N", does: "Previous failure", run: () => openFailure(-1) },
  ]);
  return event => {
    const move = ARROWS[event.key];
    if (!move || !(event.target instanceof HTMLElement) || event.altKey || event.metaKey) return;
    event.preventDefault();
    neighbor(event.target, move, "a")?.focus();
  };
}
