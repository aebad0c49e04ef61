import { type RefObject, useLayoutEffect, useRef } from "react";

/** The key of each row's element, by the row's id. */
export type ElementKeys = ReadonlyMap<string, number>;

/**
 * Returns the keys for rows. A row keeps its element. If most rows are new, as in a busy list, all take over the
 * elements in their order if `mayReuse`: changing texts costs the browser half as much as building rows.
 */
export function assignKeys(before: ElementKeys, ids: string[], mayReuse: boolean): ElementKeys {
  const isReplaced = mayReuse && ids.filter(id => before.has(id)).length < ids.length / 2;
  const keys = isReplaced ? [...before.values()] : ids.map(id => before.get(id));
  let last = Math.max(0, ...before.values());
  return new Map(ids.map((id, place) => [id, keys[place] ?? ++last]));
}

/** Returns React's keys for the rows that are rendered in `body`. The element with the focus never gets another row. */
export function useElementKeys(ids: string[], body: RefObject<HTMLElement | null>): number[] {
  const shown = useRef<ElementKeys>(new Map());
  const keys = assignKeys(shown.current, ids, !body.current?.contains(document.activeElement));
  useLayoutEffect(() => {
    shown.current = keys;
  });
  return [...keys.values()];
}
