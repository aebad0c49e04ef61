import { useNavigate } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { deleteRule, type Version } from "../api/rules.ts";
import { RemoveDialog } from "../definitions/RemoveDialog.tsx";
import { uidOf, usePermissions } from "../permissions.ts";
import { forgetDraft } from "./keptDraft.ts";

/** Deletes a rule, after a question. Only for those who may. */
export function DeleteButton({ version }: { version: Version }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const navigate = useNavigate();
  const { ref = "" } = version.rule;
  const [canDelete] = usePermissions([{ permission: "rule_delete", uid: uidOf("rule", ref) }]) ?? [];

  if (!canDelete) return null;
  return (
    <>
      <button type="button" className="button danger" onClick={() => setOpen(true)}>
        Remove
      </button>
      {isOpen && (
        <RemoveDialog
          title={`Remove rule ${ref}?`}
          pack={version.rule.pack}
          path={version.rule.metadata_file ?? ""}
          deleteFromDatabase={() => deleteRule(version)}
          onRemoved={() => {
            forgetDraft(ref);
            return navigate({ to: "/rules" });
          }}
          onClose={() => setOpen(false)}
        >
          Its past executions are kept.
        </RemoveDialog>
      )}
    </>
  );
}
