import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { TableCell } from "../../api/table.ts";
import { duration } from "../../time/format.ts";
import { Elapsed } from "../../time/Time.tsx";
import { StateIcon } from "./StateIcon.tsx";
import { STATE_WORDS } from "./words.ts";

interface Props {
  cell: TableCell;
  /** The name of its step. */
  step: string;
  /** The name of its row, if that is a host. */
  host?: string;
  isSelected: boolean;
  /** Only the arrow keys lead to it. */
  skipsTab?: boolean;
}

/** The state of a step, as a link to its log if it has one. */
export function Cell({ cell, step, host, isSelected, skipsTab = false }: Props): ReactNode {
  const { state, execution, start_timestamp: start, elapsed_seconds: seconds, retries } = cell;
  const notes = [
    cell.is_allowed && "allowed",
    retries && `${retries + 1} attempts`,
    cell.is_earlier && "earlier run",
  ].filter(Boolean);
  const isPlain = state === "not_started" || (state === "succeeded" && seconds != null);
  const content = (
    <>
      <StateIcon state={state} />
      <span className="cell-step">{step} </span>
      <span className={isPlain ? "offscreen" : "cell-state"}>{STATE_WORDS[state]} </span>
      {seconds != null && state !== "skipped" && <span>{duration(seconds * 1000)} </span>}
      {state === "running" && start && (
        <span>
          <Elapsed from={Date.parse(start)} to={null} />{" "}
        </span>
      )}
      {notes.length > 0 && <small>({notes.join(", ")})</small>}
    </>
  );
  const shared = { className: "cell", "data-state": cell.is_allowed ? "allowed" : state };
  if (!execution) return <span {...shared}>{content}</span>;
  return (
    <Link
      {...shared}
      to="."
      search={old => ({ ...old, task: execution, host, show: undefined, line: undefined })}
      replace
      resetScroll={false}
      activeOptions={{ exact: true }}
      data-selected={isSelected}
      tabIndex={skipsTab ? -1 : undefined}
      title={cell.is_allowed ? (cell.cause ?? undefined) : undefined}
    >
      {content}
    </Link>
  );
}
