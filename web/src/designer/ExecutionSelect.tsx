import { useQuery } from "@tanstack/react-query";
import { getRouteApi } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listExecutions } from "../api/executions.ts";
import { wordFor } from "../api/status.ts";
import { useCan } from "../permissions.ts";
import { clock, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";

const route = getRouteApi("/workflows/$ref");

const MAX_RUNS = 10;

/** Chooses the execution whose values are shown, and which can be saved as a test. */
export function ExecutionSelect({ label, action }: { label: string; action: string }): ReactNode {
  const chosen = route.useSearch().run;
  const navigate = route.useNavigate();
  const zone = useZone();
  const { data } = useQuery({
    queryKey: ["recent", action],
    queryFn: ({ signal }) => listExecutions({ action, tasks: true }, { limit: MAX_RUNS, signal }),
    enabled: useCan("execution_list") === true,
  });
  const rows = data?.rows ?? [];
  return (
    <label className="execution-select">
      <span>{label}</span>
      <select
        className="input"
        value={chosen ?? ""}
        onChange={event => {
          const run = event.target.value || undefined;
          void navigate({ search: old => ({ ...old, run }), replace: true });
        }}
      >
        <option value="">No execution</option>
        {chosen && !rows.some(row => row.id === chosen) && <option value={chosen}>{chosen}</option>}
        {rows.map(row => (
          <option key={row.id} value={row.id}>
            {`${date(row.started, zone)} ${clock(row.started, zone)}, ${wordFor(row.status)}`}
          </option>
        ))}
      </select>
    </label>
  );
}
