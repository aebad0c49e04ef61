import { type ReactNode, useState } from "react";

const SHOWN_ITEMS = 5;

/** The first items of a list, and a button for the rest. */
export function ShortList({ children }: { children: ReactNode[] }): ReactNode {
  const [isExpanded, setExpanded] = useState(false);
  if (children.length === 0) return null;
  return (
    <div className="short-list">
      <ul>{isExpanded ? children : children.slice(0, SHOWN_ITEMS)}</ul>
      {children.length > SHOWN_ITEMS && (
        <button type="button" className="button quiet" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Show less" : `Show ${children.length - SHOWN_ITEMS} more`}
        </button>
      )}
    </div>
  );
}
