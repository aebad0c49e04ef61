/** The panels that summarize another page, from that page's queries. */
import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { MAX_INQUIRIES } from "../api/inquiries.ts";
import { HealthSummary } from "../cluster/HealthSummary.tsx";
import { groupQuery, useWork } from "../cluster/queries.ts";
import { WorkCounts } from "../cluster/WorkCounts.tsx";
import { InquiryLinks } from "../inquiries/InquiryLinks.tsx";
import { inquiriesQuery } from "../inquiries/queries.ts";
import { BrakeList } from "../rules/brakes/BrakeList.tsx";
import { useBrakes } from "../rules/brakes/useBrakes.ts";
import { reportsQuery, sensorsQuery } from "../sensors/queries.ts";
import { isDown, stateOf } from "../sensors/state.ts";
import { ListLimit } from "../ui/ListLimit.tsx";
import { ShortList } from "../ui/ShortList.tsx";
import { LoadState } from "./Panel.tsx";

export function Approvals(): ReactNode {
  const inquiries = useQuery(inquiriesQuery);
  return (
    <>
      <LoadState of={[inquiries]} />
      {inquiries.data?.length === 0 && <p className="quiet-text">No pending approvals.</p>}
      <InquiryLinks inquiries={inquiries.data ?? []} />
      <ListLimit list={inquiries.data} name="inquiries" limit={MAX_INQUIRIES} />
    </>
  );
}

export function ClusterHealth(): ReactNode {
  const group = useQuery(groupQuery);
  return (
    <>
      <HealthSummary />
      <LoadState of={[group]} />
    </>
  );
}

export function Workload(): ReactNode {
  const work = useWork();
  return (
    <>
      <LoadState of={[work]} />
      {work.data && <WorkCounts work={work.data} />}
    </>
  );
}

export function BrakedRules(): ReactNode {
  const brakes = useBrakes();
  const { data } = brakes;
  return (
    <>
      <LoadState of={[brakes]} />
      {data && <BrakeList />}
      {data && data.mutes.length + data.suspensions.length === 0 && (
        <p className="quiet-text">No rules are suspended or muted.</p>
      )}
    </>
  );
}

export function DownSensors(): ReactNode {
  const sensors = useQuery(sensorsQuery);
  const reports = useQuery(reportsQuery);
  const state = <LoadState of={[sensors, reports]} />;
  if (!sensors.data || !reports.data) return state;
  const byRef = new Map(reports.data.map(report => [report.ref, report]));
  const down = sensors.data.filter(sensor => isDown(sensor, byRef.get(sensor.ref)));
  return (
    <>
      {state}
      {down.length === 0 && <p className="quiet-text">No sensors are down.</p>}
      <ShortList>
        {down.map(sensor => {
          const report = byRef.get(sensor.ref);
          const [group, word] = stateOf(sensor, report);
          return (
            <li key={sensor.ref}>
              <Link to="/sensors/$ref" params={{ ref: sensor.ref }}>
                {sensor.ref}
              </Link>
              <span className="state" data-group={group}>
                {word}
              </span>
              {report?.last_error && <p>{report.last_error}</p>}
            </li>
          );
        })}
      </ShortList>
    </>
  );
}
