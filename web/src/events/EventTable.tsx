import { Link } from "@tanstack/react-router";
import type { ReactNode, RefObject } from "react";
import type { EventRow } from "../api/events.ts";
import { Time } from "../time/Time.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { VirtualRows } from "../ui/VirtualRows.tsx";
import { outcomeOf } from "./outcome.ts";
import { useTriggerNames } from "./triggerNames.ts";

interface Props {
  rows: EventRow[];
  scroller: RefObject<HTMLDivElement | null>;
  /** Called when the last rows come into view. */
  onEnd: () => void;
}

export function EventTable({ rows, scroller, onEnd }: Props): ReactNode {
  useRowKeys(scroller);
  const nameOf = useTriggerNames();
  return (
    <table aria-label="Events" aria-rowcount={-1}>
      <thead>
        <tr>
          <th className="came">Received</th>
          <th className="trigger">Trigger</th>
          <th>Payload</th>
          <th className="outcome">Outcome</th>
        </tr>
      </thead>
      <VirtualRows rows={rows} scroller={scroller} onEnd={onEnd}>
        {(event, props) => (
          <tr key={event.id} {...props}>
            <td className="came">
              <Time at={Date.parse(event.occurrence_time)} />
            </td>
            <td className="trigger">
              <Link className="row-link" to="/events/$id" params={{ id: event.id }}>
                {nameOf(event.trigger)}
              </Link>
            </td>
            <td title={event.about}>{event.about}</td>
            <td className="outcome">{outcomeOf(event)}</td>
          </tr>
        )}
      </VirtualRows>
    </table>
  );
}
