import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Wait } from "../api/executions.ts";
import { clock, date } from "../time/format.ts";
import { useZone } from "../time/zone.ts";
import { useStepWord } from "./stepWord.ts";

/** The server's explanation of a wait, such as a pool without runners or a sealed Vault, with its deadline. */
export function Obstacle({ wait, task }: { wait: Wait; task?: string }): ReactNode {
  const { Step } = useStepWord();
  const zone = useZone();
  const until = wait.until ? Date.parse(wait.until) : null;
  return (
    <>
      <h2>{task ? `${Step} ${task} can't start yet` : wait.message}</h2>
      {task && <p className="cause-text">{wait.message}</p>}
      {until && (
        <p>
          It fails if it is still waiting at {clock(until, zone)} on {date(until, zone)}.
        </p>
      )}
      {wait.reason === "no_runner" && (
        <p>
          <Link to="/cluster">View pools and nodes</Link>
        </p>
      )}
    </>
  );
}
