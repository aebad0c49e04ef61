import { Link, useNavigate } from "@tanstack/react-router";
import { type ReactNode, useEffect, useState } from "react";
import { PAGE_ROWS, rowCount, type Table } from "../../api/table.ts";
import { SearchField } from "../../ui/SearchField.tsx";
import { useSettled } from "../../ui/useSettled.ts";
import { taskTitle } from "../rerunChoices.ts";
import type { RunSearch } from "../search.ts";
import { Cell } from "./Cell.tsx";
import { nounOf } from "./names.ts";
import { Rows } from "./Rows.tsx";
import { Summary } from "./Summary.tsx";
import "./table.css";

interface Props {
  table: Table;
  search: RunSearch;
}

/** The state of every host or other item of an execution, as the node has computed it. */
export function TableView({ table, search }: Props): ReactNode {
  const nouns = `${nounOf(table)}s`;
  return (
    <section className="items" aria-label={nouns}>
      <div className="item-tools">
        <Summary table={table} selected={search.state} />
        <Once table={table} search={search} />
        {(rowCount(table) > PAGE_ROWS || search.q) && <NameSearch nouns={nouns} q={search.q ?? ""} />}
      </div>
      {table.omissions.map(text => (
        <p key={text} className="callout">
          {text}
        </p>
      ))}
      {/* Without a link in it, the keyboard couldn't scroll it. */}
      <div key={search.page} className="item-rows" tabIndex={table.rows.some(hasLink) ? undefined : 0}>
        <Rows table={table} search={search} />
        {table.rows.length === 0 && <p>No {nouns.toLowerCase()} match.</p>}
      </div>
      <Pages table={table} search={search} />
    </section>
  );
}

const hasLink = (row: Table["rows"][number]): boolean => row.cells.some(cell => cell?.execution);

/** The steps that run once for all rows, such as an approval. */
function Once({ table, search }: Props): ReactNode {
  const steps = table.columns.flatMap(({ path, cleanup, once }) =>
    // A cleanup that wasn't needed isn't missing.
    once && !(cleanup && once.state === "not_started") ? [{ path, cleanup, once }] : [],
  );
  if (steps.length === 0) return null;
  return (
    <ul className="item-once" aria-label="Once for all">
      {steps.map(({ path, cleanup, once }) => (
        <li key={path}>
          <Cell
            cell={once}
            step={`${cleanup ? "Cleanup › " : ""}${taskTitle(path)}`}
            isSelected={!!once.execution && once.execution === search.task}
          />
        </li>
      ))}
    </ul>
  );
}

function NameSearch({ nouns, q }: { nouns: string; q: string }): ReactNode {
  const navigate = useNavigate({ from: "/executions/$id" });
  const [text, setText] = useState(q);
  const settled = useSettled(text.trim());
  const isNew = settled !== q && settled === text.trim();
  useEffect(() => {
    if (!isNew) return;
    void navigate({ search: old => ({ ...old, q: settled || undefined, page: undefined }), replace: true });
  }, [isNew, settled, navigate]);
  return (
    <SearchField name={`Search ${nouns.toLowerCase()}`} placeholder="Name" text={text} onChange={setText} />
  );
}

function Pages({ table, search }: Props): ReactNode {
  const { page = 1 } = search;
  const last = Math.max(1, Math.ceil(table.total / PAGE_ROWS));
  if (page === 1 && last === 1) return null;
  const link = (to: number, name: string, isPossible: boolean): ReactNode => (
    <Link
      className="button quiet"
      to="."
      search={old => ({ ...old, page: to > 1 ? to : undefined })}
      replace
      activeOptions={{ exact: true }}
      disabled={!isPossible}
    >
      {name}
    </Link>
  );
  const text = (number: number): string => Math.min(number, table.total).toLocaleString("en");
  return (
    <nav className="item-pages" aria-label="Pages of the table">
      <span>
        {text((page - 1) * PAGE_ROWS + 1)}–{text(page * PAGE_ROWS)} of {text(table.total)}
      </span>
      {link(Math.min(page - 1, last), "Previous", page > 1)}
      {link(page + 1, "Next", page < last)}
    </nav>
  );
}
