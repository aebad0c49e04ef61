import { type ReactNode, useState } from "react";
import { endMaintenance, type HostDetails, startMaintenance } from "../api/hosts.ts";
import { Time } from "../time/Time.tsx";
import { Confirm } from "../ui/Confirm.tsx";
import { TextField } from "../ui/TextField.tsx";
import { useHostChange } from "./queries.ts";

const EFFECT =
  "Runs on its groups skip it, and runs that name it fail. Running commands and their cleanups continue.";

export function MaintenanceDialog({ name, onClose }: { name: string; onClose: () => void }): ReactNode {
  const [reason, setReason] = useState("");
  const [duration, setDuration] = useState("");
  const starting = useHostChange(() =>
    startMaintenance(name, reason, duration.trim() || undefined).then(onClose),
  );
  return (
    <Confirm
      title={`Take ${name} out of service?`}
      action="Start"
      isDestructive={false}
      isPending={starting.isPending}
      error={starting.error}
      onConfirm={() => starting.mutate()}
      onClose={onClose}
    >
      <p>{EFFECT}</p>
      <TextField label="Reason" value={reason} onChange={setReason} />
      <TextField label="Duration (optional)" placeholder="2h" value={duration} onChange={setDuration} />
    </Confirm>
  );
}

export function MaintenanceNotice({ host }: { host: HostDetails }): ReactNode {
  const ending = useHostChange(() => endMaintenance(host.name));
  if (!host.maintenance) return null;
  const { reason, user, since, until } = host.maintenance;
  return (
    <section className="callout host-notice" aria-label="Maintenance">
      <h2>In maintenance: {reason}</h2>
      <p>
        Started by {user} <Time at={Date.parse(since)} />
        {until && (
          <>
            , ends <Time at={Date.parse(until)} />
          </>
        )}
        . {EFFECT}
      </p>
      {host.can_maintain && (
        <button type="button" className="button" disabled={ending.isPending} onClick={() => ending.mutate()}>
          End maintenance
        </button>
      )}
      {ending.error && <p role="alert">{ending.error.message}</p>}
    </section>
  );
}
