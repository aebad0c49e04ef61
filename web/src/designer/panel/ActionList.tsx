import { type KeyboardEvent, memo, type ReactNode, use, useEffect, useMemo, useRef, useState } from "react";
import { useActions } from "../../catalog/actions.ts";
import { useCan } from "../../permissions.ts";
import { Icon } from "../../ui/Icon.tsx";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { ActionIcon } from "../canvas/ActionIcon.tsx";
import { DragContext, describeSpot } from "../canvas/DragLayer.tsx";
import type { GraphEditing, Spot } from "../useGraphEditing.ts";
import { offeredActions } from "./offeredActions.ts";
import { Panel } from "./Panel.tsx";

const PAGE_SIZE = 50;

interface Props {
  /** `null` if the list is shown only because nothing is selected. */
  spot: Spot | null;
  /** The workflow's pack. */
  pack: string;
  editing: GraphEditing;
  onClose: () => void;
}

/** Actions to click, or to drag onto the canvas. */
export const ActionList = memo(function ActionList({ spot, pack, editing, onClose }: Props): ReactNode {
  const actions = useActions();
  const canList = useCan("action_list");
  const startDrag = use(DragContext);
  const field = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLUListElement>(null);
  const [search, setSearch] = useState("");
  const [limit, setLimit] = useState(PAGE_SIZE);
  const found = useMemo(() => offeredActions(actions.data ?? [], search, pack), [actions.data, search, pack]);
  const isUnlisted = found.length === 0 && /^[\w-]+\.[\w.-]+$/.test(search.trim());
  const shown = isUnlisted
    ? [{ ref: search.trim(), description: "Not in the list. Use it anyway." }]
    : found.slice(0, limit);
  const target = spot ?? { kind: "start" };
  useEffect(() => {
    if (spot) field.current?.focus();
  }, [spot]);

  const onKeyDown = (event: KeyboardEvent<HTMLElement>): void => {
    if (event.key === "Escape") onClose();
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (!step) return;
    event.preventDefault();
    const stops: (HTMLElement | null)[] = [
      field.current,
      ...(list.current?.querySelectorAll("button") ?? []),
    ];
    stops[stops.indexOf(event.currentTarget) + step]?.focus();
  };
  return (
    <Panel
      label="Actions"
      title={spot?.kind === "replace" ? "Change action" : "Add task"}
      onClose={spot ? onClose : undefined}
    >
      <form
        className="action-search"
        onSubmit={event => {
          event.preventDefault();
          if (shown[0]) editing.place(shown[0].ref, target);
        }}
      >
        <p className="hint">
          {spot ? `${describeSpot(spot)}.` : "Drag an action onto a task or a transition."}
        </p>
        <label className="search-box">
          <Icon name="search" />
          <input
            ref={field}
            type="search"
            aria-label="Search actions"
            placeholder="Search actions"
            autoComplete="off"
            value={search}
            onChange={event => setSearch(event.target.value)}
            onKeyDown={onKeyDown}
          />
        </label>
        {canList === false && <p className="hint">Enter an action's full name.</p>}
        {actions.data && shown.length === 0 && <p role="status">No actions match “{search}”.</p>}
      </form>
      {actions.isLoading && <Skeleton />}
      {actions.error && <Failure error={actions.error} retry={actions.refetch} />}
      <ul className="action-list" ref={list}>
        {shown.map(({ ref, description }, index) => (
          <li key={ref}>
            <button
              type="button"
              tabIndex={index === 0 ? 0 : -1}
              onPointerDown={press => startDrag(press, { kind: "action", action: ref, spot: target })}
              onClick={() => editing.place(ref, target)}
              onKeyDown={onKeyDown}
            >
              <ActionIcon action={ref} />
              <b>{ref}</b>
              <small title={description ?? undefined}>{description}</small>
            </button>
          </li>
        ))}
      </ul>
      {found.length > limit && (
        <button type="button" className="button quiet" onClick={() => setLimit(limit + PAGE_SIZE)}>
          Show more ({found.length - limit} left)
        </button>
      )}
    </Panel>
  );
});
