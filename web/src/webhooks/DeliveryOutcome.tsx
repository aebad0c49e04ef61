import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { type EventRow, enforcementsOf } from "../api/events.ts";
import { outcomeOf } from "../events/outcome.ts";
import { useCan } from "../permissions.ts";
import { decisionOf } from "../rules/decisions.ts";

/** The outcome of a delivery. For one that started nothing, that is the decision of flow control, if it made one. */
export function DeliveryOutcome({ event }: { event: EventRow }): ReactNode {
  const startedNothing = event.status === "processed" && event.fired === 0 && event.failed === 0;
  const { data: [decision] = [] } = useQuery({
    queryKey: ["delivery decisions", event.id],
    queryFn: ({ signal }) => enforcementsOf(event.id, signal),
    enabled: useCan("rule_enforcement_list") === true && startedNothing,
  });
  if (!startedNothing || !decision) return outcomeOf(event);
  return <span title={decision.reason ?? undefined}>{decisionOf(decision)}</span>;
}
