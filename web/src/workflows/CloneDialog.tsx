import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { cloneAction, type StoredAction } from "../api/workflows.ts";
import { actionsQuery } from "../catalog/actions.ts";
import { NameDialog } from "./NameDialog.tsx";

/** Copies a workflow that can't be changed into another pack. */
export function CloneDialog({ source, onClose }: { source: StoredAction; onClose: () => void }): ReactNode {
  const navigate = useNavigate();
  const client = useQueryClient();
  const cloning = useMutation({
    mutationFn: ({ pack, name }: { pack: string; name: string }) => cloneAction(source.ref, pack, name),
    onSuccess: clone => {
      void client.invalidateQueries({ queryKey: actionsQuery.queryKey });
      return navigate({ to: "/workflows/$ref", params: { ref: clone.ref }, search: {} });
    },
  });
  return (
    <NameDialog
      title={`Clone ${source.ref}`}
      submit="Clone"
      name={source.name}
      isPending={cloning.isPending}
      error={cloning.error}
      onSubmit={cloning.mutate}
      onClose={onClose}
    />
  );
}
