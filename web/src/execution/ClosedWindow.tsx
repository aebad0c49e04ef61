import { useMutation } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { overrideWindow, type Row } from "../api/executions.ts";
import { uidOf, usePermissions } from "../permissions.ts";
import { clock, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";

const MAX_REASON_LENGTH = 256;

/** Says when the window of an execution opens, and offers an override to those who have the permission. */
export function ClosedWindow({ row, policy, until }: { row: Row; policy: string; until: string }): ReactNode {
  const zone = useZone();
  const opening = Date.parse(until);
  const allowed = usePermissions([
    { permission: "action_override_window", uid: uidOf("action", row.action) },
  ]);
  const [reason, setReason] = useState("");
  const override = useMutation({ mutationFn: () => overrideWindow(row.id, reason) });
  return (
    <>
      <h2>
        {row.task?.name ? `Task ${row.task.name} starts` : "Starts"} on {date(opening, zone)} at{" "}
        {clock(opening, zone)} ({zone})
      </h2>
      <p>
        The window of policy{" "}
        <Link to="/policies/$ref" params={{ ref: policy }}>
          {policy}
        </Link>{" "}
        is closed until then.
      </p>
      {allowed?.[0] && (
        <form
          className="window-override"
          onSubmit={event => {
            event.preventDefault();
            override.mutate();
          }}
        >
          <input
            className="input"
            aria-label="Reason for the override"
            placeholder="Reason, for the audit log"
            required
            maxLength={MAX_REASON_LENGTH}
            value={reason}
            onChange={event => setReason(event.target.value)}
          />
          <button type="submit" className="button" disabled={override.isPending || override.isSuccess}>
            Override window
          </button>
        </form>
      )}
      {override.error && <p role="alert">{override.error.message}</p>}
    </>
  );
}
