import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { listEnforcements } from "../api/events.ts";
import { every } from "../api/every.ts";
import { useCan } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { decisionOf } from "./decisions.ts";

const MAX_DECISIONS = 10;

/** The latest enforcements of a stored rule, with the reasons for those that started nothing. */
export function DecisionTable({ rule }: { rule: string }): ReactNode {
  const { data, error } = useQuery({
    queryKey: ["decisions", rule],
    queryFn: ({ signal }) => listEnforcements(rule, MAX_DECISIONS, signal),
    refetchInterval: every(5_000),
    enabled: useCan("rule_enforcement_list") === true,
  });
  if (!data?.length)
    return error && <p className="quiet-text">Can't load the latest decisions: {error.message}</p>;
  return (
    <section className="step decisions" aria-label="Latest decisions">
      <h2>Latest decisions</h2>
      <table className="rows">
        <thead>
          <tr>
            <th>Time</th>
            <th>Decision</th>
            <th>Key</th>
            <th>Details</th>
          </tr>
        </thead>
        <tbody>
          {data.map(enforcement => (
            <tr key={enforcement.id}>
              <td>
                <Link to="/events/$id" params={{ id: enforcement.trigger_instance_id }}>
                  <Time at={Date.parse(enforcement.enforced_at)} />
                </Link>
              </td>
              <td data-label="Decision">{decisionOf(enforcement)}</td>
              <td data-label="Key">{enforcement.key}</td>
              <td data-label="Details">
                {enforcement.execution_id && (
                  <Link to="/executions/$id" params={{ id: enforcement.execution_id }}>
                    View execution
                  </Link>
                )}
                <p>{enforcement.failure_reason ?? enforcement.reason}</p>
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
