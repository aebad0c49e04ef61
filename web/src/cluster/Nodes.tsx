import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { type ClusterNode, removeNode, transferLeadership } from "../api/cluster.ts";
import { useSession } from "../session.ts";
import { Time } from "../time/Time.tsx";
import { Confirm } from "../ui/Confirm.tsx";
import { CordonButton } from "./CordonButton.tsx";
import { type Assignments, acceptsWork, statusOf } from "./nodeStatus.ts";
import { groupQuery } from "./queries.ts";

interface Props {
  nodes: ClusterNode[];
  assignments: Assignments;
}

/** The nodes, each with what it depends on. */
export function Nodes({ nodes, assignments }: Props): ReactNode {
  return (
    <section aria-label="Nodes">
      <h2>Nodes</h2>
      <table className="rows">
        <thead>
          <tr>
            <th>Node</th>
            <th>Status</th>
            <th>Version</th>
            <th>Running</th>
            <th>Roles</th>
            <th>Dependencies</th>
            <th>
              <span className="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {nodes.map(node => (
            <Row key={node.name} node={node} nodes={nodes} assignments={assignments} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Row({ node, nodes, assignments }: Props & { node: ClusterNode }): ReactNode {
  const { user } = useSession();
  const { state } = node;
  const [group, word, detail] = statusOf(node, assignments);
  const isOnly = nodes.length === 1;
  const isLastRunner = !nodes.some(other => other !== node && acceptsWork(other));
  return (
    <tr>
      <td>
        <b>{node.name}</b>
        {node.address && !isOnly && <small className="quiet-text"> {node.address}</small>}
      </td>
      <td data-label="Status">
        <span className="state" data-group={group}>
          {word}
        </span>
        {!node.is_up && state && (
          <small className="quiet-text">
            {" "}
            last seen <Time at={Date.parse(state.reported_at)} />
          </small>
        )}
        {!isOnly && node.lag !== null && node.lag > 0 && (
          <small className="quiet-text"> ({node.lag.toLocaleString("en")} entries behind)</small>
        )}
        {detail && <small className="node-detail">{detail}</small>}
        {node.cordon && (
          <small className="node-detail">
            Cordoned by {node.cordon.user} <Time at={Date.parse(node.cordon.at)} />
          </small>
        )}
      </td>
      <td data-label="Version">{state?.version}</td>
      <td data-label="Running">
        {node.is_up && state && state.slots > 0 && `${state.running} of ${state.slots}`}
      </td>
      <td data-label="Roles">{node.roles?.join(", ")}</td>
      <td data-label="Dependencies">
        {node.is_up && state && (
          <details>
            <summary>{state.dependencies.length} dependencies</summary>
            <ul>
              {state.dependencies.map(({ name, ready, detail }) => (
                <li key={name}>
                  <span className="state" data-group={ready ? "done" : "failed"}>
                    {name}
                  </span>{" "}
                  {detail}
                </li>
              ))}
            </ul>
          </details>
        )}
      </td>
      <td>
        {user.isAdmin && (
          <div className="buttons">
            {(node.is_up || node.cordon) && <CordonButton node={node} isLastRunner={isLastRunner} />}
            {!isOnly && <Changes node={node} />}
          </div>
        )}
      </td>
    </tr>
  );
}

/** Hands the leadership to a node, or removes one that is down. */
function Changes({ node }: { node: ClusterNode }): ReactNode {
  const client = useQueryClient();
  const [isRemoving, setRemoving] = useState(false);
  const onSuccess = (): Promise<void> => client.invalidateQueries({ queryKey: groupQuery.queryKey });
  const leading = useMutation({ mutationFn: () => transferLeadership(node.name), onSuccess });
  const removing = useMutation({
    mutationFn: () => removeNode(node.name),
    onSuccess: () => {
      setRemoving(false);
      return onSuccess();
    },
  });
  if (node.is_up && (node.is_leader || !node.is_voter)) return null;
  return (
    <>
      {node.is_up ? (
        <button
          type="button"
          className="button"
          disabled={leading.isPending}
          onClick={() => leading.mutate()}
        >
          Make leader
        </button>
      ) : (
        <button type="button" className="button" onClick={() => setRemoving(true)}>
          Remove
        </button>
      )}
      {leading.error && <span role="alert">{leading.error.message}</span>}
      {isRemoving && (
        <Confirm
          title={`Remove node ${node.name}?`}
          action="Remove"
          typed={node.name}
          isPending={removing.isPending}
          error={removing.error}
          onConfirm={removing.mutate}
          onClose={() => setRemoving(false)}
        >
          <p>
            This permanently revokes the node's certificates. If the outage is temporary, restart the node
            instead.
          </p>
        </Confirm>
      )}
    </>
  );
}
