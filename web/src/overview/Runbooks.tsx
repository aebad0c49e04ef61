import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { useFavourites } from "../actions/favourites.ts";
import type { RunnableAction } from "../api/generated.ts";
import { BUNDLED_PACKS, SYSTEM_PACKS } from "../catalog/packState.ts";
import { SearchField } from "../ui/SearchField.tsx";
import { hasWords } from "../ui/words.ts";

const SHOWN_ACTIONS = 12;

/** Cards that lead to the forms of actions: favorites first, then those with titles. */
export function Runbooks({ actions }: { actions: RunnableAction[] }): ReactNode {
  const favourites = useFavourites();
  const [text, setText] = useState("");
  const [isExpanded, setExpanded] = useState(false);
  // The actions that come with Squall are building blocks of workflows.
  const rankOf = ({ ref, title, pack }: RunnableAction): number =>
    favourites.includes(ref) ? 0 : SYSTEM_PACKS.has(pack) ? 4 : title ? 1 : BUNDLED_PACKS.has(pack) ? 3 : 2;
  const found = actions
    .filter(({ ref, title, description }) => hasWords(text, [ref, title, description]))
    .sort((a, b) => rankOf(a) - rankOf(b));
  const lastRank = found.some(action => rankOf(action) === 1) ? 1 : 2;
  const featured = text === "" ? found.filter(action => rankOf(action) <= lastRank) : [];
  const shown = isExpanded ? found : (featured.length > 0 ? featured : found).slice(0, SHOWN_ACTIONS);
  return (
    <div className="runbooks">
      {actions.length > SHOWN_ACTIONS && (
        <SearchField name="Search actions" placeholder="Search" text={text} onChange={setText} />
      )}
      {found.length === 0 && <p className="quiet-text">No matches.</p>}
      <ul>
        {shown.map(({ ref, title, description }) => (
          <li key={ref}>
            <Link to="/actions/$ref" params={{ ref }}>
              <b>{title || ref}</b> <span>{description}</span>
            </Link>
          </li>
        ))}
      </ul>
      {shown.length < found.length && (
        <button type="button" className="button quiet" onClick={() => setExpanded(true)}>
          Show {found.length - shown.length} more
        </button>
      )}
    </div>
  );
}
