import { type ReactNode, useDeferredValue, useMemo, useState } from "react";
import { Icon } from "./Icon.tsx";
import { JsonTree } from "./JsonTree.tsx";
import { columnsOf, findValues, type Table, tableOf } from "./values.ts";

interface Props {
  value: unknown;
  /** Expression for the whole value. */
  path: string;
  /** Objects are open down to this depth. */
  openDepth?: number | undefined;
}

const NAMES = { tree: "Tree", table: "Table", text: "Text" } as const;
type Form = keyof typeof NAMES;

/** Most parts that a search shows. */
const MAX_FOUND = 200;
/** Longest text in characters that a page shows as a whole. */
const MAX_TEXT = 1_000_000;

/** A value as a tree, as a table if it is one, or as text. A search shows the parts that match. */
export function JsonView({ value, path, openDepth }: Props): ReactNode {
  const [form, setForm] = useState<Form>("tree");
  const [typed, setTyped] = useState("");
  const wanted = useDeferredValue(typed.trim().toLowerCase());
  const table = useMemo(() => tableOf(value), [value]);
  const forms = (Object.keys(NAMES) as Form[]).filter(name => name !== "table" || table);
  return (
    <div className="json-view">
      <div className="json-head">
        <search>
          <Icon name="search" />
          <input
            aria-label="Search keys and values"
            placeholder="Search"
            value={typed}
            onChange={event => setTyped(event.target.value)}
          />
        </search>
        {forms.map(name => (
          <button
            key={name}
            type="button"
            className="button quiet"
            aria-pressed={name === form}
            onClick={() => setForm(name)}
          >
            {NAMES[name]}
          </button>
        ))}
      </div>
      {wanted !== "" ? (
        <Found value={value} path={path} wanted={wanted} />
      ) : form === "table" && table ? (
        <Rows table={table} />
      ) : form === "text" ? (
        <Text value={value} />
      ) : (
        <JsonTree value={value} path={path} openDepth={openDepth} />
      )}
    </div>
  );
}

function Found({ value, path, wanted }: { value: unknown; path: string; wanted: string }): ReactNode {
  const found = useMemo(() => findValues(value, path, wanted, MAX_FOUND), [value, path, wanted]);
  return (
    <>
      <p role="status">
        {found.length === 0 ? "No matches." : `${found.length}${found.length === MAX_FOUND ? "+" : ""} found`}
      </p>
      <ul className="json">
        {found.map(part => (
          <li key={part.path}>
            <JsonTree value={part.value} name={part.path} path={part.path} openDepth={0} />
          </li>
        ))}
      </ul>
    </>
  );
}

function Text({ value }: { value: unknown }): ReactNode {
  const text = useMemo(() => JSON.stringify(value, null, 2), [value]);
  if (text.length > MAX_TEXT) return <p>Too large to display as text. Download it instead.</p>;
  return <pre className="json-text">{text}</pre>;
}

const PAGE = 100;

function Rows({ table: { name, rows } }: { table: Table }): ReactNode {
  const columns = useMemo(() => columnsOf(rows), [rows]);
  const [shown, setShown] = useState(PAGE);
  return (
    <>
      <table className="json-table">
        {name !== null && <caption>{name}</caption>}
        <thead>
          <tr>
            {columns.map(name => (
              <th key={name}>{name}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.slice(0, shown).map((row, index) => (
            // biome-ignore lint/suspicious/noArrayIndexKey: the rows of a result never change places.
            <tr key={index}>
              {columns.map(name => (
                <td key={name}>{textOf(row[name])}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
      {rows.length > shown && (
        <button type="button" className="button" onClick={() => setShown(shown + PAGE)}>
          {(rows.length - shown).toLocaleString("en")} more
        </button>
      )}
    </>
  );
}

const MAX_CELL = 200;

function textOf(value: unknown): string {
  if (value === undefined || value === null) return "";
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length > MAX_CELL ? `${text.slice(0, MAX_CELL)}…` : text;
}
