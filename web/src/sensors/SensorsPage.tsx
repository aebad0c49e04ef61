import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useDeferredValue, useRef } from "react";
import type { Sensor, SensorReport } from "../api/sensors.ts";
import { useChangeable } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { ListLimit } from "../ui/ListLimit.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { SearchField } from "../ui/SearchField.tsx";
import { Switch } from "../ui/Switch.tsx";
import { useRowKeys } from "../ui/useRowKeys.ts";
import { hasWords } from "../ui/words.ts";
import { reportsQuery, sensorsQuery, useSensorChanges } from "./queries.ts";
import { stateOf } from "./state.ts";

const route = getRouteApi("/sensors");

/** All sensors, with where and how they run. */
export function SensorsPage(): ReactNode {
  const { q = "" } = route.useSearch();
  const navigate = route.useNavigate();
  const sensors = useQuery(sensorsQuery);
  const reports = useQuery(reportsQuery);
  const text = useDeferredValue(q);
  const table = useRef<HTMLTableElement>(null);
  useRowKeys(table);
  const byRef = new Map(reports.data?.map(report => [report.ref, report]));
  const found = (sensors.data ?? []).filter(sensor => {
    const report = byRef.get(sensor.ref);
    return hasWords(text, [sensor.ref, sensor.description, report?.node, stateOf(sensor, report)[1]]);
  });
  const changeable = useChangeable(
    "sensor_type",
    found.map(sensor => sensor.ref),
  );
  const error = sensors.error ?? reports.error;
  return (
    <div className="page">
      <header>
        <h1>Sensors</h1>
        <SearchField
          name="Search sensors"
          placeholder="Name, node or status"
          text={q}
          onChange={q => void navigate({ search: { q }, replace: true })}
        />
      </header>
      {sensors.isPending && <Skeleton />}
      <ListLimit list={sensors.data} name="sensors" />
      {error && <Failure error={error} retry={sensors.refetch} asOf={reports.dataUpdatedAt || undefined} />}
      {sensors.data && found.length === 0 && (
        <Notice title={text ? `No sensors match "${text}"` : "No sensors yet"}>
          {text ? (
            <Link className="button" to="/sensors">
              Clear search
            </Link>
          ) : (
            <p>Sensors come with packs. They monitor other systems and emit events that trigger rules.</p>
          )}
        </Notice>
      )}
      {found.length > 0 && (
        <table className="rows" aria-label="Sensors" ref={table}>
          <thead>
            <tr>
              <th>Enabled</th>
              <th>Sensor</th>
              <th>Status</th>
              <th>Since</th>
              <th>Node</th>
              <th>Restarts</th>
              <th>Last error</th>
            </tr>
          </thead>
          <tbody>
            {found.map(sensor => (
              <SensorRow
                key={sensor.ref}
                sensor={sensor}
                report={byRef.get(sensor.ref)}
                canChange={changeable?.has(sensor.ref) ?? false}
              />
            ))}
          </tbody>
        </table>
      )}
    </div>
  );
}

interface RowProps {
  sensor: Sensor;
  report: SensorReport | undefined;
  canChange: boolean;
}

function SensorRow({ sensor, report, canChange }: RowProps): ReactNode {
  const { switching } = useSensorChanges(sensor.ref);
  const [group, word] = stateOf(sensor, report);
  const runs = sensor.enabled && report !== undefined && report.state !== "stopped";
  return (
    <tr>
      <td data-label="Enabled">
        <Switch
          name={sensor.ref}
          isOn={switching.isPending ? switching.variables : sensor.enabled}
          isDisabled={!canChange || switching.isPending}
          onChange={switching.mutate}
        />
        {switching.error && <span role="alert">{switching.error.message}</span>}
      </td>
      <td>
        <Link to="/sensors/$ref" params={{ ref: sensor.ref }}>
          {sensor.ref}
        </Link>
      </td>
      <td data-label="Status">
        <span className="state" data-group={group}>
          {word}
        </span>
      </td>
      <td data-label="Since">{report && sensor.enabled && <Time at={Date.parse(report.since)} />}</td>
      <td data-label="Node">{runs && report.node}</td>
      <td data-label="Restarts">{runs && report.restarts > 0 && report.restarts}</td>
      <td data-label="Last error">{runs && report.last_error}</td>
    </tr>
  );
}
