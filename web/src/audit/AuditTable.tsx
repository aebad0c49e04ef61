import { Link } from "@tanstack/react-router";
import type { ReactNode, RefObject } from "react";
import type { AuditEntry } from "../api/audit.ts";
import { Time } from "../time/Time.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { VirtualRows } from "../ui/VirtualRows.tsx";
import { describeEntry, targetOf } from "./describe.ts";

interface Props {
  entries: AuditEntry[];
  scroller: RefObject<HTMLDivElement | null>;
  /** Called when the last rows come into view. */
  onEnd: () => void;
}

const OUTCOMES = {
  succeeded: ["done", "Succeeded"],
  accepted: ["active", "Accepted"],
  refused: ["stopped", "Denied"],
  failed: ["failed", "Failed"],
} as const;

export function AuditTable({ entries, scroller, onEnd }: Props): ReactNode {
  useRowKeys(scroller);
  return (
    <table aria-label="Audit log" aria-rowcount={-1}>
      <thead>
        <tr>
          <th className="when">Time</th>
          <th className="who">User</th>
          <th>Event</th>
          <th className="outcome">Outcome</th>
          <th className="from">IP address</th>
        </tr>
      </thead>
      <VirtualRows rows={entries} scroller={scroller} onEnd={onEnd}>
        {(entry, props) => {
          const [group, word] = OUTCOMES[entry.outcome];
          return (
            <tr key={entry.id} {...props}>
              <td className="when">
                <Time at={Date.parse(entry.timestamp)} />
              </td>
              <td className="who">
                {entry.user ? (
                  <Link
                    to="/audit"
                    search={old => ({ ...old, user: entry.user ?? "" })}
                    title="Filter by this user"
                  >
                    {entry.user}
                  </Link>
                ) : (
                  "anonymous"
                )}
              </td>
              <td title={`${entry.method} ${entry.route}, request ${entry.request_id ?? "unknown"}`}>
                {describeEntry(entry)} <Resource entry={entry} />
                {entry.version && ` ${entry.version}`}
                {entry.via && ", through an AI assistant"}
                {entry.override_reason && `, overriding its window: ${entry.override_reason}`}
                {entry.count > 1 && ` (${entry.count} times)`}
              </td>
              <td className="outcome">
                <span className="state" data-group={group}>
                  {word}
                  {entry.status >= 400 && ` (${entry.status})`}
                </span>
              </td>
              <td className="from">{entry.address}</td>
            </tr>
          );
        }}
      </VirtualRows>
    </table>
  );
}

/** What an entry is about, as a link where it has a page. */
function Resource({ entry }: { entry: AuditEntry }): ReactNode {
  const target = targetOf(entry);
  const { resource } = entry;
  if (!target) return resource;
  if ("ref" in target) {
    return (
      <Link to={target.to} params={{ ref: target.ref }}>
        {resource}
      </Link>
    );
  }
  if ("id" in target) {
    return (
      <Link to={target.to} params={{ id: target.id }}>
        {resource}
      </Link>
    );
  }
  if ("name" in target) {
    return (
      <Link to={target.to} params={{ name: target.name }}>
        {resource}
      </Link>
    );
  }
  return (
    <Link to={target.to} search={{ key: target.key }}>
      {resource}
    </Link>
  );
}
