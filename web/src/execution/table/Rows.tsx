import { type ReactNode, useRef } from "react";
import type { Table, TableCell, TableColumn, TableRow } from "../../api/table.ts";
import { shortenPackPaths } from "../../ui/packPaths.ts";
import { HostLink } from "../HostLinks.tsx";
import { taskTitle } from "../rerunChoices.ts";
import type { RunSearch } from "../search.ts";
import { Cell } from "./Cell.tsx";
import { nounOf, stepName } from "./names.ts";
import { StateIcon } from "./StateIcon.tsx";
import { useCellKeys } from "./useCellKeys.ts";
import { hasRollback, outcomeText } from "./words.ts";

/** A row for each item of a page, and a column for each step that runs per item. */
export function Rows({ table, search }: { table: Table; search: RunSearch }): ReactNode {
  const element = useRef<HTMLTableElement>(null);
  const onKeyDown = useCellKeys(element);
  const columns = table.columns.flatMap((column, index) => (isShown(column) ? [{ column, index }] : []));
  const isSelectedIn = (cell: TableCell | null): boolean =>
    !!cell?.execution && cell.execution === search.task;
  // The hosts of one command share an execution.
  const matches = table.rows.filter(row => row.cells.some(isSelectedIn));
  const selectedRow = matches.find(row => row.name === search.host) ?? matches[0];
  const tabStop =
    selectedRow?.cells.find(isSelectedIn) ??
    table.rows.flatMap(row => row.cells).find(cell => cell?.execution);
  const isRolledBack = hasRollback(table);
  return (
    <table ref={element} onKeyDown={onKeyDown}>
      <thead>
        <tr>
          <th scope="col">{nounOf(table)}</th>
          <th scope="col">Outcome</th>
          {columns.map(({ column }) => (
            <th key={column.path} scope="col">
              <Above column={column} />
              {column.name}
            </th>
          ))}
        </tr>
      </thead>
      {table.rows.map(row => (
        <tbody key={row.name} data-state={row.state}>
          <tr>
            <th scope="row">{row.is_host ? <HostLink host={row.name} tabIndex={-1} /> : row.name}</th>
            <td className="item-outcome">
              <span>
                <StateIcon state={row.state} />
                {outcomeText(row, isRolledBack)}
              </span>
            </td>
            {columns.map(({ column, index }) => {
              const cell = row.cells[index];
              return (
                <td key={column.path}>
                  {cell && (
                    <Cell
                      cell={cell}
                      step={column.name}
                      host={row.is_host ? row.name : undefined}
                      isSelected={row === selectedRow && isSelectedIn(cell)}
                      skipsTab={cell !== tabStop}
                    />
                  )}
                </td>
              );
            })}
          </tr>
          <Causes row={row} columns={table.columns} span={columns.length + 2} />
        </tbody>
      ))}
    </table>
  );
}

/** Returns `false` for a step that ran only once for all rows, and for a cleanup that no row has needed. */
function isShown({ once, cleanup, counts }: TableColumn): boolean {
  return Object.keys(counts).length > 0 || !(once || cleanup);
}

/** Names the list that has a step. */
function Above({ column: { group, cleanup } }: { column: TableColumn }): ReactNode {
  const text = [cleanup && "Cleanup", group && taskTitle(group)].filter(Boolean).join(" › ");
  return text && <small>{text} </small>;
}

function Causes({ row, columns, span }: { row: TableRow; columns: TableColumn[]; span: number }): ReactNode {
  const causes = columns.flatMap((column, index) => {
    const { path } = column;
    const cell = row.cells[index];
    const cause = (path === row.step && row.cause) || (!cell?.is_allowed && cell?.cause);
    return cause ? [{ path, name: stepName(column), cause }] : [];
  });
  if (causes.length === 0 && row.cause) {
    causes.push({ path: "", name: taskTitle(row.step ?? ""), cause: row.cause });
  }
  if (causes.length === 0) return null;
  return (
    <tr className="item-causes">
      <td colSpan={span}>
        {causes.map(({ path, name, cause }) => (
          <p key={path}>
            <b>{name}</b> <span className="cause-text">{shortenPackPaths(cause)}</span>
          </p>
        ))}
      </td>
    </tr>
  );
}
