import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { ActionSummary } from "../api/actions.ts";
import { BUNDLED_PACKS } from "../catalog/packState.ts";
import { useCanEdit } from "../permissions.ts";
import { Icon } from "../ui/Icon.tsx";

export const isScript = (action: ActionSummary): boolean => action.runner_type.endsWith("-shell-script");

export function EditScriptLink({ action }: { action: ActionSummary }): ReactNode {
  if (!useCanEdit(action.ref) || !isScript(action) || BUNDLED_PACKS.has(action.pack)) return null;
  return (
    <Link className="button" to="/actions/$ref/edit" params={{ ref: action.ref }}>
      <Icon name="edit" /> Edit
    </Link>
  );
}
