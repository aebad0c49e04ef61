import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Status } from "../../api/status.ts";
import { StatusIcon } from "../../status/StatusIcon.tsx";
import { Elapsed } from "../../time/Time.tsx";
import { Icon } from "../../ui/Icon.tsx";
import { Bars } from "./Bars.tsx";
import type { Scale } from "./scale.ts";
import type { Segment } from "./segments.ts";

interface Props {
  name: string;
  note?: string;
  cause?: string | null;
  /** The rows of its items follow, and the keys move to these instead. */
  isHeading?: boolean;
  /** `null` for a task that is still to come. */
  status: Status | null;
  isSkipped?: boolean;
  /** The execution that a click selects. */
  selects: string | undefined;
  isSelected: boolean;
  depth: number;
  /** Shows and hides what is below this row. */
  opener: { isOpen: boolean; toggle: () => void } | undefined;
  segments: Segment[];
  scale: Scale;
  /** `to` is `null` while it runs. */
  time: { from: number; to: number | null } | null;
}

/** A row of the timeline. */
export function TaskLine(props: Props): ReactNode {
  const { name, note, status, selects, isSelected, depth, opener, segments, scale, time } = props;
  return (
    <>
      <tr data-selected={isSelected} data-planned={status === null} data-heading={props.isHeading}>
        <td className="name" style={{ paddingInlineStart: `${depth * 1.25 + 0.5}rem` }}>
          {opener ? (
            <button
              type="button"
              className="opener"
              aria-expanded={opener.isOpen}
              aria-label={`Expand ${name}`}
              onClick={opener.toggle}
            >
              <Icon name="right" />
            </button>
          ) : (
            <span className="opener" />
          )}
          {status ? <StatusIcon status={status} label /> : <span className="later" />}
          {selects ? (
            <Link
              className="row-link"
              to="."
              search={old => ({ ...old, task: selects, host: undefined, line: undefined })}
              replace
              resetScroll={false}
            >
              {name}
            </Link>
          ) : (
            <span>{name}</span>
          )}
          {note && <small>{note}</small>}
        </td>
        <Bars segments={segments} scale={scale} />
        <td className="took">
          {time && <Elapsed from={time.from} to={time.to} />}
          {!status && <small>{props.isSkipped ? "Skipped" : "Not started"}</small>}
        </td>
      </tr>
      {props.cause && (
        <tr className="task-cause">
          <td colSpan={3} style={{ paddingInlineStart: `${depth * 1.25 + 3.75}rem` }}>
            {props.cause}
          </td>
        </tr>
      )}
    </>
  );
}
