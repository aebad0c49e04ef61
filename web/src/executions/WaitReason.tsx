import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Row, Wait } from "../api/executions.ts";
import { groupOf } from "../api/status.ts";
import { findWait, ordinal, runnerWaitText } from "../execution/waits.ts";
import { useCan } from "../permissions.ts";
import { useNow } from "../time/clock.ts";
import { Time } from "../time/Time.tsx";

/** Most executions begin within this time, in milliseconds: nobody asks what they wait for. */
const SHORT_WAIT = 2000;
/** How often the place in the line is read. */
const INTERVAL = 5000;

/** Says in a row of the list what an execution waits for. */
export function WaitReason({ row }: { row: Row }): ReactNode {
  const isWaiting = ["waiting", "asking"].includes(groupOf(row.status));
  const now = useNow(isWaiting);
  return isWaiting && now - row.started > SHORT_WAIT && <Reason row={row} />;
}

function Reason({ row }: { row: Row }): ReactNode {
  const { data } = useQuery({
    queryKey: ["row's wait", row.id, row.status],
    queryFn: () => findWait(row.id),
    enabled: useCan("execution_list") === true,
    refetchInterval: INTERVAL,
    retry: false,
  });
  if (!data) return null;
  switch (data.reason) {
    case "policy":
      return data.policies[0] && <Place policy={data.policies[0]} />;
    case "start_time":
      return data.until && <Starts at={Date.parse(data.until)} />;
    case "time":
      return (
        data.until && (
          <>
            Ends <Time at={Date.parse(data.until)} />
          </>
        )
      );
    case "choices":
      return "Checking its choices";
    case "signal":
      return "Waiting for a signal";
    case "runner":
      return runnerWaitText(data.pool);
    case "response":
      return (
        <Link className="holder" to="/executions/$id" params={{ id: data.inquiry ?? row.id }}>
          Waiting for a response
        </Link>
      );
    case "pause":
      return data.paused_by ? `Paused by ${data.paused_by}` : "Paused";
    default:
      return data.message;
  }
}

function Starts({ at }: { at: number }): ReactNode {
  return (
    <>
      Starts <Time at={at} />
    </>
  );
}

/** The place in the line of a policy. It leads to the execution that has to end first. */
function Place({ policy }: { policy: Wait["policies"][number] }): ReactNode {
  const [holder] = policy.holders;
  const text = `${ordinal(policy.ahead + 1)} in queue for ${policy.lock ?? `policy ${policy.ref}`}`;
  if (!holder) return text;
  return (
    <Link
      className="holder"
      to="/executions/$id"
      params={{ id: holder.id }}
      title={`Waiting for ${holder.action} to finish`}
    >
      {text}
    </Link>
  );
}
