import { useNavigate } from "@tanstack/react-router";
import { useVirtualizer } from "@tanstack/react-virtual";
import {
  type MouseEvent,
  memo,
  type ReactNode,
  type RefObject,
  useCallback,
  useEffect,
  useMemo,
  useRef,
} from "react";
import type { Row } from "../api/executions.ts";
import { Icon } from "../ui/Icon.tsx";
import { useKeys } from "../ui/keys.ts";
import { useStable } from "../ui/useStable.ts";
import { COLUMNS, type Column, type ColumnName, useColumns } from "./columns.ts";
import { Line } from "./Line.tsx";
import type { ListSearch } from "./search.ts";
import { select } from "./selection.ts";
import { useElementKeys } from "./useElementKeys.ts";

interface Props {
  rows: Row[];
  /** Number of rows on the server; `null` if it isn't known. */
  total: number | null;
  sort: ListSearch["sort"];
  showsApprovers: boolean;
  scroller: RefObject<HTMLDivElement | null>;
  selected: ReadonlySet<string>;
  onSelect: (selected: ReadonlySet<string>) => void;
  /** Everything that matches is selected, also what isn't loaded. */
  areAllSelected: boolean;
  /** Selects everything that matches, or nothing. */
  onToggleAll: () => void;
  /** Called with the index of the last row that is rendered, when it changes. */
  onScroll: (last: number) => void;
  /** Id of the execution beside the list. */
  previewed: string | undefined;
  /** Shows another one there; `null` closes the preview. */
  onPreview: (id: string | null) => void;
}

/** Rows outside of the visible part that are rendered, on each side. */
const OVERSCAN = 6;

/** The row that was opened last: somebody who comes back goes on from there. */
let opened: string | null = null;

/** Renders only the rows in view: the list may have a hundred thousand. With the same properties, it doesn't change. */
export const Table = memo(function Table(props: Props): ReactNode {
  const { rows, total, sort, scroller, selected, onSelect, areAllSelected, onToggleAll } = props;
  const { onScroll, previewed, onPreview, showsApprovers } = props;
  const virtual = useVirtualizer({
    count: rows.length,
    getScrollElement: () => scroller.current,
    estimateSize: () => 28,
    // With another function, it would compute the places of all rows again.
    getItemKey: useCallback((index: number) => rows[index]?.id ?? index, [rows]),
    overscan: OVERSCAN,
  });
  const all = useColumns();
  const columns = useMemo(() => all.filter(column => column.isShown), [all]);
  const items = virtual.getVirtualItems();
  const last = items.at(-1);
  const lastIndex = last?.index ?? 0;
  useEffect(() => onScroll(lastIndex), [lastIndex, onScroll]);

  const body = useRef<HTMLTableSectionElement>(null);
  const keys = useElementKeys(
    items.map(item => String(item.key)),
    body,
  );
  const show = (index: number): void => {
    virtual.scrollToIndex(index);
    const focus = (): void => {
      body.current?.querySelector<HTMLElement>(`tr[data-index="${index}"] a`)?.focus();
    };
    focus();
    // A row that comes into view only now is rendered first.
    requestAnimationFrame(focus);
  };
  /** The row with the focus, or else the one in the preview; -1 if there is none. */
  const current = (): number => {
    const focused = document.activeElement?.closest("tr")?.dataset.index;
    return focused === undefined ? rows.findIndex(row => row.id === previewed) : Number(focused);
  };
  const move = (by: number): void => {
    const now = current();
    const index = now < 0 ? 0 : Math.min(rows.length - 1, Math.max(0, now + by));
    show(index);
    if (previewed) onPreview(rows[index]?.id ?? null);
  };
  const togglePreview = (): void => {
    if (previewed) {
      onPreview(null);
      return;
    }
    const index = Math.max(0, current());
    show(index);
    onPreview(rows[index]?.id ?? null);
  };
  // biome-ignore lint/correctness/useExhaustiveDependencies: only when the list appears.
  useEffect(() => {
    const index = rows.findIndex(row => row.id === opened);
    opened = null;
    if (index >= 0) show(index);
  }, []);
  useKeys([
    { key: "j", does: "Next row", run: () => move(1) },
    { key: "k", does: "Previous row", run: () => move(-1) },
    { key: "ArrowDown", does: "Next row", run: () => move(1) },
    { key: "ArrowUp", does: "Previous row", run: () => move(-1) },
    { key: "p", does: previewed ? "Close preview" : "Open preview", run: togglePreview },
  ]);
  const open = useStable((event: MouseEvent, id: string): void => {
    const hasModifier = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey;
    // Enter is a click without a button's count: it opens the page, with a preview as well.
    if (previewed && event.detail > 0 && !hasModifier) {
      event.preventDefault();
      onPreview(id);
    } else {
      opened = id;
    }
  });

  const clicked = useRef<string | null>(null);
  const toggle = useStable((id: string, isRange: boolean): void => {
    const ids = rows.map(row => row.id);
    const from = isRange ? ids.indexOf(clicked.current ?? "") : -1;
    onSelect(select(selected, ids, ids.indexOf(id), from < 0 ? null : from));
    clicked.current = id;
  });

  return (
    <table aria-rowcount={total === null ? -1 : total + 1} aria-label="Executions">
      <thead>
        <tr>
          <th className="select">
            <input
              type="checkbox"
              aria-label="Select all matching executions"
              checked={areAllSelected}
              onChange={onToggleAll}
            />
          </th>
          <th className="status">Status</th>
          <th className="action">Action</th>
          {columns.map(column => (
            <Heading key={column.name} column={column} sort={sort} />
          ))}
          {showsApprovers && <th className="approvers">Approved by</th>}
        </tr>
      </thead>
      <tbody ref={body}>
        <Space height={items[0]?.start ?? 0} />
        {items.map((item, place) => {
          const row = rows[item.index];
          return (
            row && (
              <Line
                key={keys[place]}
                row={row}
                columns={columns}
                showsApprovers={showsApprovers}
                index={item.index}
                isSelected={selected.has(row.id)}
                onToggle={toggle}
                isPreviewed={row.id === previewed}
                onOpen={open}
                measure={virtual.measureElement}
              />
            )
          );
        })}
        <Space height={virtual.getTotalSize() - (last?.end ?? 0)} />
      </tbody>
    </table>
  );
});

/** Orders that a click on a column's name selects. */
const ORDERS: Partial<Record<ColumnName, ListSearch["sort"] | null>> = { started: null, took: "longest" };

function Heading({ column, sort }: { column: Column; sort: ListSearch["sort"] }): ReactNode {
  const navigate = useNavigate({ from: "/executions" });
  const { name, width } = column;
  const order = ORDERS[name];
  const isSorted = order !== undefined && (order ?? undefined) === sort;
  return (
    <th
      className={name}
      style={width ? { width } : undefined}
      aria-sort={isSorted ? "descending" : undefined}
    >
      {order === undefined ? (
        COLUMNS[name]
      ) : (
        <button
          type="button"
          title={order === null ? "Newest first" : "Longest first"}
          onClick={() =>
            void navigate({ search: old => ({ ...old, sort: order ?? undefined }) as ListSearch })
          }
        >
          {COLUMNS[name]}
          {isSorted && <Icon name="down" />}
        </button>
      )}
    </th>
  );
}

/** Stands for the rows that aren't rendered. */
function Space({ height }: { height: number }): ReactNode {
  return height > 0 && <tr className="space" style={{ height }} />;
}
