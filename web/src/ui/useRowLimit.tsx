import { type ReactNode, useEffect, useRef, useState } from "react";

/** Rows that are drawn at first, and each time that the end comes into view. */
const STEP = 200;

/** The list that has grown last: somebody who comes back to it finds the same rows. */
let grown = { list: "", limit: STEP };

/**
 * Returns how many of a list's rows are drawn, and what stands after them: thousands of rows would hold up each key of a
 * search. `list` names the list with its search; another one begins short again.
 */
export function useRowLimit(list: string, total: number): [limit: number, more: ReactNode] {
  const [known, setKnown] = useState(grown);
  const limit = known.list === list ? known.limit : STEP;
  const grow = (): void => {
    grown = { list, limit: limit + STEP };
    setKnown(grown);
  };
  return [limit, total > limit && <More key={limit} count={total - limit} onWanted={grow} />];
}

/** A button that also presses itself when it comes into view. */
export function More({ count, onWanted }: { count: number; onWanted: () => void }): ReactNode {
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    const observer = new IntersectionObserver(entries => {
      if (entries.some(entry => entry.isIntersecting)) button.current?.click();
    });
    if (button.current) observer.observe(button.current);
    return () => observer.disconnect();
  }, []);
  return (
    <button type="button" className="button quiet" ref={button} onClick={onWanted}>
      {count.toLocaleString("en")} more
    </button>
  );
}

/** Returns the groups with their first rows, `limit` in all. */
export function firstRows<Row>(groups: [string, Row[]][], limit: number): [string, Row[]][] {
  let left = limit;
  return groups.flatMap(([name, rows]): [string, Row[]][] => {
    const first = rows.slice(0, left);
    left -= first.length;
    return first.length > 0 ? [[name, first]] : [];
  });
}
