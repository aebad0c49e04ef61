import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Row, Wait } from "../api/executions.ts";
import { isFields } from "../api/values.ts";
import { clock, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { executionQuery } from "./queries.ts";
import { useStepWord } from "./stepWord.ts";

export const isCoreWait = (wait: Wait): boolean => wait.reason === "time" || wait.reason === "signal";

/** The time or the signal that an execution of `core.wait` waits for. */
export function WaitNotice({ row, wait }: { row: Row; wait: Wait }): ReactNode {
  const { Step } = useStepWord();
  const zone = useZone();
  const parameters = useQuery(executionQuery(row.id)).data?.parameters;
  if (!wait.until) return null;
  const subject = row.task ? `${Step} ${row.task.name} is waiting` : "Waiting";
  const until = Date.parse(wait.until);
  const end = `${clock(until, zone)} on ${date(until, zone)}`;
  if (wait.reason === "time") return <h2>{`${subject} until ${end}.`}</h2>;
  const name = isFields(parameters) && parameters.signal;
  return (
    <>
      <h2>{`${subject} for ${name ? `the signal “${name}”` : "a signal"}.`}</h2>
      <p>It times out at {end}.</p>
    </>
  );
}
