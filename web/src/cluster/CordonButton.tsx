import { useMutation, useQueryClient } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { type ClusterNode, setCordon } from "../api/cluster.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { groupQuery, useLivePools } from "./queries.ts";

interface Props {
  node: ClusterNode;
  /** No other node starts executions. */
  isLastRunner: boolean;
}

/** Cordons a node, which drains it, or lets a cordoned node accept work again. */
export function CordonButton({ node, isLastRunner }: Props): ReactNode {
  const client = useQueryClient();
  const [isOpen, setOpen] = useState(false);
  const change = useMutation({
    mutationFn: (isCordoned: boolean) => setCordon(node.name, isCordoned),
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: groupQuery.queryKey });
      setOpen(false);
    },
  });
  return (
    <>
      <button
        type="button"
        className="button"
        disabled={change.isPending}
        onClick={() => (node.cordon ? change.mutate(false) : setOpen(true))}
      >
        {node.cordon ? "Uncordon" : "Drain"}
      </button>
      {change.error && !isOpen && <span role="alert">{change.error.message}</span>}
      {isOpen && (
        <Confirm
          title={`Drain node ${node.name}?`}
          action="Cordon and drain"
          isDestructive={isLastRunner}
          isPending={change.isPending}
          error={change.error}
          onConfirm={() => change.mutate(true)}
          onClose={() => setOpen(false)}
        >
          <p>
            The node finishes its running actions, accepts no new executions, and hands over its duties and
            sensors. It stays cordoned, even after a restart, until you uncordon it.
          </p>
          {isLastRunner && <p role="alert">No other node can run actions. All new executions will wait.</p>}
          {!isLastRunner && <SolePools node={node.name} />}
        </Confirm>
      )}
    </>
  );
}

/** Warns of the pools that would be left without a runner. */
function SolePools({ node }: { node: string }): ReactNode {
  const pools = useLivePools().data?.filter(({ runners }) => runners.length === 1 && runners[0] === node);
  return pools?.map(({ name }) => (
    <p key={name} role="alert">
      No other node serves pool {name}. Its new executions will wait.
    </p>
  ));
}
