import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { ROW_STATES, type RowState, rowCount, type Table } from "../../api/table.ts";
import { nounOf } from "./names.ts";
import { StateIcon } from "./StateIcon.tsx";
import { failuresText, STATE_WORDS } from "./words.ts";

/** The number of rows in each state. Each is a link that shows only these rows. */
export function Summary({ table, selected }: { table: Table; selected: RowState | undefined }): ReactNode {
  const count = (number: number): ReactNode => <b>{number.toLocaleString("en")}</b>;
  const link = (state: RowState | undefined, content: ReactNode): ReactNode => (
    <Link
      key={state ?? "all"}
      to="."
      search={old => ({ ...old, state, page: undefined })}
      replace
      resetScroll={false}
      activeOptions={{ exact: true }}
      aria-current={state === selected ? "true" : undefined}
    >
      {content}
    </Link>
  );
  // That none has succeeded is worth saying.
  const states = ROW_STATES.filter(
    state => table.counts[state] || state === "succeeded" || state === selected,
  );
  const failures = failuresText(table);
  return (
    <nav className="item-counts" aria-label="Summary">
      {link(
        undefined,
        <>
          {count(rowCount(table))} {nounOf(table).toLowerCase()}s
        </>,
      )}
      {states.flatMap(state => [
        link(
          state,
          <>
            <StateIcon state={state} />
            {count(table.counts[state] ?? 0)} {STATE_WORDS[state].toLowerCase()}
          </>,
        ),
        state === "failed" && failures && <span key="failures">({failures})</span>,
      ])}
    </nav>
  );
}
