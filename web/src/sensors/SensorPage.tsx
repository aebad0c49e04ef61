import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { countEvents } from "../api/events.ts";
import type { Sensor, SensorReport } from "../api/sensors.ts";
import { useCan, useChangeable } from "../permissions.ts";
import { Lasting } from "../time/Time.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { Output } from "./Output.tsx";
import { reportsQuery, sensorsQuery, useSensorChanges } from "./queries.ts";
import { stateOf } from "./state.ts";

const route = getRouteApi("/sensors/$ref");

/** A sensor: how it runs, its events and its output. */
export function SensorPage(): ReactNode {
  useBackKey("/sensors");
  const { ref } = route.useParams();
  const sensors = useQuery(sensorsQuery);
  const reports = useQuery(reportsQuery);
  const error = sensors.error ?? reports.error;
  const sensor = sensors.data?.find(sensor => sensor.ref === ref);
  if (error && !sensor) return <Failure error={error} retry={sensors.refetch} />;
  if (!sensors.data) return <Skeleton />;
  if (!sensor) {
    return (
      <Notice title={`Sensor ${ref} not found`}>
        <Link className="button" to="/sensors">
          View all sensors
        </Link>
      </Notice>
    );
  }
  return (
    <div className="page">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/sensors">Sensors</Link>
        </nav>
        <h1>{ref}</h1>
        <Buttons sensor={sensor} />
        {sensor.description && <p>{sensor.description}</p>}
      </header>
      {error && <Failure error={error} asOf={reports.dataUpdatedAt || undefined} />}
      <State sensor={sensor} report={reports.data?.find(report => report.ref === ref)} />
      <Events types={sensor.trigger_types} />
      <Output sensor={ref} />
    </div>
  );
}

function Buttons({ sensor }: { sensor: Sensor }): ReactNode {
  const { switching, restarting } = useSensorChanges(sensor.ref);
  if (!useChangeable("sensor_type", [sensor.ref])?.has(sensor.ref)) return null;
  const error = switching.error ?? restarting.error;
  return (
    <div className="buttons">
      {sensor.enabled && (
        <button
          type="button"
          className="button"
          disabled={restarting.isPending}
          onClick={() => restarting.mutate()}
        >
          <Icon name="rerun" /> Restart
        </button>
      )}
      <button
        type="button"
        className="button"
        disabled={switching.isPending}
        onClick={() => switching.mutate(!sensor.enabled)}
      >
        <Icon name={sensor.enabled ? "stop" : "play"} /> {sensor.enabled ? "Disable" : "Enable"}
      </button>
      {restarting.isSuccess && <span role="status">Restart requested</span>}
      {error && <span role="alert">{error.message}</span>}
    </div>
  );
}

function State({ sensor, report }: { sensor: Sensor; report: SensorReport | undefined }): ReactNode {
  const [group, word] = stateOf(sensor, report);
  const runs = sensor.enabled && report !== undefined && report.state !== "stopped";
  return (
    <section aria-label="Status">
      <p>
        <span className="state" data-group={group}>
          {word}
        </span>
        {runs && (
          <>
            {" "}
            on {report.node} <Lasting since={Date.parse(report.since)} />
            {report.restarts > 0 && `, after ${report.restarts} restarts`}
          </>
        )}
      </p>
      {sensor.pool && (
        <p>
          Pool <b>{sensor.pool}</b>
        </p>
      )}
      {runs && report.last_error && <p role="alert">{report.last_error}</p>}
    </section>
  );
}

const HOUR = 3_600_000;

/** How many events of each kind came within the last hour. */
function Events({ types }: { types: string[] }): ReactNode {
  const canCount = useCan("trigger_list");
  const counts = useQuery({
    queryKey: ["sensor events", types],
    queryFn: ({ signal }) => {
      const since = Date.now() - HOUR;
      return Promise.all(types.map(type => countEvents(type, since, signal)));
    },
    enabled: canCount === true,
  });
  if (types.length === 0) return null;
  return (
    <section aria-label="Events">
      <h2>{canCount === false ? "Events" : "Events in the last hour"}</h2>
      {counts.error && <Failure error={counts.error} retry={counts.refetch} />}
      <ul>
        {types.map((type, index) => (
          <li key={type}>
            <Link to="/triggers/$ref" params={{ ref: type }}>
              {type}
            </Link>
            {canCount !== false && `: ${counts.data?.[index]?.toLocaleString("en") ?? "…"}`}
          </li>
        ))}
      </ul>
    </section>
  );
}
