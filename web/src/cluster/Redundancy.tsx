import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Redundancy as Assessment } from "../api/cluster.ts";
import type { Group } from "../api/status.ts";
import { Failure } from "../ui/Notice.tsx";
import { redundancyQuery } from "./queries.ts";

const STATES: Record<Assessment["state"], { group: Group; label: string }> = {
  ok: { group: "done", label: "Redundant" },
  unknown: { group: "stopped", label: "Unknown" },
  none: { group: "waiting", label: "Not redundant" },
  lost: { group: "failed", label: "Lost" },
};

/** Whether the cluster can lose another machine, component by component. A single node has none. */
export function Redundancy(): ReactNode {
  const { data, error, refetch, dataUpdatedAt } = useQuery(redundancyQuery);
  if (data ? data.components.length === 0 : !error) return null;
  return (
    <section aria-label="Redundancy">
      <h2>Redundancy</h2>
      {error && <Failure error={error} retry={refetch} asOf={dataUpdatedAt || undefined} />}
      {data && (
        <>
          <p>{data.summary}</p>
          <table className="rows">
            <thead>
              <tr>
                <th>Component</th>
                <th>Status</th>
                <th>Details</th>
              </tr>
            </thead>
            <tbody>
              {data.components.map(({ component, title, state, summary, advice }) => (
                <tr key={component}>
                  <td>
                    <b>{title}</b>
                  </td>
                  <td data-label="Status">
                    <span className="state" data-group={STATES[state].group}>
                      {STATES[state].label}
                    </span>
                  </td>
                  <td className="explanation">
                    {summary}
                    {advice && <span className="node-detail">{advice}</span>}
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </>
      )}
    </section>
  );
}
