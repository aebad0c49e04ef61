import { type ReactNode, useMemo, useState } from "react";
import { cellOf, columnsOf, hasTableOrFile, isFile, isTable, type Rows } from "../api/values.ts";
import { saveFile } from "../platform.ts";
import { withoutAnsi } from "./ansi.ts";
import { csvOf } from "./csv.ts";
import { FileLink } from "./FileLink.tsx";
import { Icon } from "./Icon.tsx";
import "./report.css";

const PAGE = 100;
const MAX_COLUMNS = 30;
const MAX_TEXT = 500;
/** Number of nested lists and objects that are open at first. */
const OPEN_PARTS = 200;

interface Props {
  value: unknown;
  /** Names a table and its CSV file. */
  name: string;
  /** This value's share of `OPEN_PARTS`. */
  room?: number;
}

/** A value without JSON's syntax: labeled fields, links to files, and a table for each list of objects. */
export function Report({ value, name, room = OPEN_PARTS }: Props): ReactNode {
  if (value === null || value === undefined) return null;
  if (typeof value === "boolean") return value ? "Yes" : "No";
  if (typeof value !== "object") return <Text text={withoutAnsi(String(value))} />;
  if (isFile(value)) return <FileLink file={value} />;
  if (Object.keys(value).length === 0) return "None";
  if (Array.isArray(value) && !value.some(isNested)) return <Text text={value.join(", ")} />;
  if (room < 1) return <Folded value={value} name={name} />;
  if (isTable(value)) return <Table rows={value} name={name} />;
  return <Fields value={value} room={room} />;
}

const isNested = (value: unknown): boolean => typeof value === "object" && value !== null;

function Text({ text }: { text: string }): ReactNode {
  const [isWhole, setWhole] = useState(false);
  if (isWhole || text.length <= MAX_TEXT) return text;
  return (
    <>
      {text.slice(0, MAX_TEXT)}…
      <button type="button" className="button quiet" onClick={() => setWhole(true)}>
        Show all
      </button>
    </>
  );
}

function Folded({ value, name }: Props): ReactNode {
  const [isOpen, setOpen] = useState(false);
  return (
    <details onToggle={event => setOpen(event.currentTarget.open)}>
      <summary>Details</summary>
      {isOpen && <Report value={value} name={name} />}
    </details>
  );
}

function usePages<T>(all: T[]): [shown: T[], more: ReactNode] {
  const [limit, setLimit] = useState(PAGE);
  const more = all.length > limit && (
    <button type="button" className="button" onClick={() => setLimit(limit + PAGE)}>
      {(all.length - limit).toLocaleString("en")} more
    </button>
  );
  return [all.slice(0, limit), more];
}

function Fields({ value, room }: { value: object; room: number }): ReactNode {
  const fields = useMemo(() => {
    const all = Object.entries(value).map(([key, part], index) => ({
      name: Array.isArray(value) ? String(index + 1) : key,
      part,
      isWide: !isFile(part) && hasTableOrFile(part),
    }));
    // Totals and notes would be lost below a long table.
    return Array.isArray(value) ? all : all.sort((a, b) => Number(a.isWide) - Number(b.isWide));
  }, [value]);
  const [shown, more] = usePages(fields);
  const share = room / fields.filter(({ part }) => isNested(part)).length;
  return (
    <>
      <dl>
        {shown.map(({ name, part, isWide }) => (
          <div key={name} data-wide={isWide}>
            <dt>{name}</dt>
            <dd>
              <Report value={part} name={name} room={share} />
            </dd>
          </div>
        ))}
      </dl>
      {more}
    </>
  );
}

function Table({ rows, name }: { rows: Rows; name: string }): ReactNode {
  const allColumns = useMemo(() => columnsOf(rows), [rows]);
  const columns = allColumns.slice(0, MAX_COLUMNS);
  const [shown, more] = usePages(rows);
  const download = (): void => {
    const cells = rows.map(row =>
      allColumns.map(column => cellOf(row, column)).map(cell => (isFile(cell) ? cell.name : cell)),
    );
    // Excel needs the byte order mark to recognize UTF-8.
    saveFile(new Blob(["\uFEFF", csvOf([allColumns, ...cells])], { type: "text/csv" }), `${name}.csv`);
  };
  return (
    <div className="report-table">
      <p>
        {rows.length === 1 ? "1 row" : `${rows.length.toLocaleString("en")} rows`}
        {allColumns.length > MAX_COLUMNS && `. The download has all ${allColumns.length} columns.`}
        <button type="button" className="button" onClick={download}>
          <Icon name="download" /> Download CSV
        </button>
      </p>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the arrow keys scroll a wide table. */}
      <div tabIndex={0}>
        <table aria-label={name}>
          <thead>
            <tr>
              {columns.map(column => (
                <th key={column} scope="col">
                  {column}
                </th>
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.map((row, index) => (
              // biome-ignore lint/suspicious/noArrayIndexKey: the rows of a result never change places.
              <tr key={index}>
                {columns.map(column => (
                  <td key={column}>
                    <Report value={cellOf(row, column)} name={column} room={0} />
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      </div>
      {more}
    </div>
  );
}
