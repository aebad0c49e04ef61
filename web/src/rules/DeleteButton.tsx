import { useMutation, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { deleteRule, type Version } from "../api/rules.ts";
import { uidOf, usePermissions } from "../permissions.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { forgetDraft } from "./keptDraft.ts";

/** Deletes a rule, after a question. Only for those who may. */
export function DeleteButton({ version }: { version: Version }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const client = useQueryClient();
  const navigate = useNavigate();
  const { ref = "" } = version.rule;
  const [canDelete] = usePermissions([{ permission: "rule_delete", uid: uidOf("rule", ref) }]) ?? [];
  const deleting = useMutation({
    mutationFn: () => deleteRule(version),
    onSuccess: async () => {
      forgetDraft(ref);
      await navigate({ to: "/rules" });
      await client.invalidateQueries({ queryKey: ["rules"] });
    },
  });
  if (!canDelete) return null;
  return (
    <>
      <button type="button" className="button danger" onClick={() => setOpen(true)}>
        Delete
      </button>
      {isOpen && (
        <Confirm
          title={`Delete rule ${ref}?`}
          action="Delete"
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={deleting.mutate}
          onClose={() => setOpen(false)}
        >
          <p>Its past executions are kept.</p>
        </Confirm>
      )}
    </>
  );
}
