import { Link } from "@tanstack/react-router";
import {
  type FocusEvent,
  type MouseEvent,
  memo,
  type PointerEvent,
  type ReactNode,
  useCallback,
  useState,
} from "react";
import type { Row } from "../api/executions.ts";
import { groupOf, isCompleted } from "../api/status.ts";
import { canHideRejection, useRejection } from "../execution/useRejection.ts";
import { StatusText } from "../status/StatusIcon.tsx";
import { Elapsed, Time } from "../time/Time.tsx";
import { nameUploads } from "../ui/packPaths.ts";
import { CellFilter } from "./CellFilter.tsx";
import type { Column, ColumnName } from "./columns.ts";
import { WaitReason } from "./WaitReason.tsx";

interface CellsProps {
  row: Row;
  columns: Column[];
  showsApprovers: boolean;
  isSelected: boolean;
  onToggle: (id: string, isRange: boolean) => void;
  onOpen: (event: MouseEvent, id: string) => void;
}

interface LineProps extends CellsProps {
  index: number;
  isPreviewed: boolean;
  measure: (element: HTMLElement | null) => void;
}

/** A row of the list. */
export function Line({ index, isPreviewed, measure, ...cells }: LineProps): ReactNode {
  // Only the row with the focus or the pointer has buttons: these would be a third of the list's elements.
  const [isUsed, setUsed] = useState(false);
  const use = (): void => setUsed(true);
  const leave = ({ currentTarget }: PointerEvent<HTMLElement>): void =>
    setUsed(currentTarget.contains(document.activeElement));
  const blur = ({ currentTarget, relatedTarget }: FocusEvent<HTMLElement>): void =>
    setUsed(currentTarget.contains(relatedTarget) || currentTarget.matches(":hover"));
  // biome-ignore lint/correctness/useExhaustiveDependencies: another row in the same element may have another height.
  const measureRow = useCallback((element: HTMLElement | null) => measure(element), [measure, cells.row.id]);
  return (
    <tr
      ref={measureRow}
      data-index={index}
      data-selected={cells.isSelected}
      data-previewed={isPreviewed}
      aria-rowindex={index + 2}
      onPointerEnter={use}
      onPointerLeave={leave}
      onFocus={use}
      onBlur={blur}
    >
      <Cells {...cells} isUsed={isUsed} />
    </tr>
  );
}

/** They don't change when the row gets another place, as all do when a new one comes in at the top. */
const Cells = memo(function Cells(props: CellsProps & { isUsed: boolean }): ReactNode {
  const { row, columns, showsApprovers, isSelected, isUsed, onToggle, onOpen } = props;
  const approvers = row.approvedBy?.join(", ");
  // The parameters also get the next column if it would stay empty.
  const isWide =
    columns[0]?.name === "error" && !row.error && !["waiting", "asking"].includes(groupOf(row.status));
  return (
    <>
      <td className="select">
        <input
          type="checkbox"
          aria-label={`Select ${row.action}`}
          checked={isSelected}
          onChange={event => onToggle(row.id, (event.nativeEvent as globalThis.MouseEvent).shiftKey)}
        />
      </td>
      <td className="status">
        <StatusText status={row.status} />
        {isUsed && <CellFilter field="status" value={row.status} />}
      </td>
      <td className="action" colSpan={isWide ? 2 : 1}>
        <Link
          className="row-link"
          to="/executions/$id"
          params={{ id: row.id }}
          onClick={event => onOpen(event, row.id)}
        >
          {row.action}
        </Link>
        {isUsed && <CellFilter field="action" value={row.action} />}
        {canHideRejection(row) && <RejectionMark row={row} />}
        {row.task && (
          <small>{row.rootAction ? `${row.task.name} in ${row.rootAction}` : row.task.name} </small>
        )}
        <span title={row.about}>{nameUploads(row.about)}</span>
      </td>
      {columns.slice(isWide ? 1 : 0).map(({ name }) => (
        <Cell key={name} name={name} row={row} isUsed={isUsed} />
      ))}
      {showsApprovers && (
        <td className="approvers" title={approvers}>
          {approvers}
        </td>
      )}
    </>
  );
});

function RejectionMark({ row }: { row: Row }): ReactNode {
  const { data: approval, error } = useRejection(row);
  if (error) return <mark title={error.message}>Couldn't check approvals</mark>;
  return approval && <mark title={approval.error ?? undefined}>Not approved</mark>;
}

function Cell({ name, row, isUsed }: { name: ColumnName; row: Row; isUsed: boolean }): ReactNode {
  switch (name) {
    case "error":
      return (
        <td className="error" title={row.error ?? undefined}>
          {row.error ?? <WaitReason row={row} />}
        </td>
      );
    case "by":
      return (
        <td className="by">
          {row.rule ?? row.user}
          {isUsed && <StarterFilter row={row} />}
        </td>
      );
    case "started":
      return (
        <td className="started">
          <Time at={row.started} />
        </td>
      );
    case "took":
      return (
        <td className="took">
          <Elapsed from={row.started} to={isCompleted(row.status) ? row.ended : null} />
        </td>
      );
  }
}

function StarterFilter({ row }: { row: Row }): ReactNode {
  // The server knows a rule by its name alone.
  if (row.rule) return <CellFilter field="rule" value={row.rule.split(".")[1] ?? row.rule} />;
  return row.user && <CellFilter field="user" value={row.user} />;
}
