import type { ReactNode } from "react";
import { MAX_ENTRIES } from "../api/request.ts";

interface Props {
  /** Everything that was loaded, before any search. */
  list: readonly unknown[] | undefined;
  /** What the entries are, in the plural. */
  name: string;
  limit?: number;
}

/** Says that a list may be incomplete, if it has as many entries as the page loads. */
export function ListLimit({ list, name, limit = MAX_ENTRIES }: Props): ReactNode {
  if (!list || list.length < limit) return null;
  return (
    <p role="status" className="callout">
      Only the first {limit.toLocaleString("en")} {name} are loaded. Use the CLI or the API to find any
      others.
    </p>
  );
}
