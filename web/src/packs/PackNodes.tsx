import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { PACK_STATES } from "../catalog/packState.ts";
import { packNodesQuery } from "../catalog/packs.ts";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { Failure } from "../ui/Notice.tsx";

/** Whether each node has the pack, and why not. */
export function PackNodes({ pack }: { pack: string }): ReactNode {
  const nodes = useQuery(packNodesQuery(pack));
  const fault = blockingError(nodes);
  if (fault) return <Failure error={fault} retry={nodes.refetch} />;
  if (!nodes.data || nodes.data.nodes.length === 0) return null;
  return (
    <ul aria-label="Nodes">
      {nodes.data.nodes.map(({ node, up, state, error, since }) => {
        const [group, word] = up ? PACK_STATES[state] : (["stopped", "Down"] as const);
        return (
          <li key={node}>
            <span className="state" data-group={group}>
              {group === "done" ? "Deployed" : word}
            </span>{" "}
            on {node || "this node"}
            {since && (
              <span className="quiet-text">
                {" "}
                <Time at={Date.parse(since)} />
              </span>
            )}
            {error && <p role="alert">{error}</p>}
          </li>
        );
      })}
    </ul>
  );
}
