import type { ReactNode } from "react";
import type { Group, Status } from "../../api/status.ts";
import type { CellState, RowState } from "../../api/table.ts";
import { StatusIcon } from "../../status/StatusIcon.tsx";

/** Each state has a shape of its own: that of a status, or a path. */
const SHAPES: Record<RowState | CellState, Status | { group: Group; path: string }> = {
  failed: "failed",
  running: "running",
  waiting: "delayed",
  succeeded: "succeeded",
  unknown: { group: "waiting", path: "M4.8 5.4a3.2 3.2 0 1 1 4.7 2.8C8.5 8.8 8 9.3 8 10.4M8 13.6v.1" },
  incomplete: {
    group: "waiting",
    path: "M8 1.8a6.2 6.2 0 1 0 0 12.4A6.2 6.2 0 1 0 8 1.8v12.4M6.5 3v10M5 3.5v9M3.5 5v6",
  },
  rolled_back: { group: "waiting", path: "M2.5 8a5.5 5.5 0 1 0 1.7-4M2.5 1.5V5H6" },
  skipped: { group: "stopped", path: "m3.5 4 4 4-4 4M8.5 4l4 4-4 4" },
  not_started: { group: "stopped", path: "M5 8h6" },
};

export function StateIcon({ state }: { state: RowState | CellState }): ReactNode {
  const shape = SHAPES[state];
  if (typeof shape === "string") return <StatusIcon status={shape} />;
  return (
    <svg className="status-icon" data-group={shape.group} viewBox="0 0 16 16" aria-hidden="true">
      <path d={shape.path} />
    </svg>
  );
}
