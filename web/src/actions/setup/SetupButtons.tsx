import { getRouteApi, lazyRouteComponent } from "@tanstack/react-router";
import { type ReactNode, Suspense } from "react";
import type { Action } from "../../api/actions.ts";
import { uidOf, useCan, usePermissions } from "../../permissions.ts";
import { useSession } from "../../session.ts";
import { Icon } from "../../ui/Icon.tsx";
import type { SetupStep } from "../search.ts";
import { useApprovalPolicy } from "./queries.ts";

const route = getRouteApi("/actions/$ref");
const SetupDialog = lazyRouteComponent(() => import("./SetupDialog.tsx"), "SetupDialog");

const BUTTONS = [
  ["schedule", "clock", "Schedule"],
  ["notify", "events", "Notify"],
  ["approval", "inquiries", "Require approval"],
  ["share", "user", "Share"],
] as const;

/** Those of Schedule, Notify, Require approval and Share that the user may use, and the open dialog. */
export function SetupButtons({ action, canRun }: { action: Action; canRun: boolean }): ReactNode {
  const { open } = route.useSearch();
  const navigate = route.useNavigate();
  const { isAdmin } = useSession().user;
  const [canAddPolicy, ...canAddRule] =
    usePermissions([
      { permission: "policy_create", uid: uidOf("policy", action.ref) },
      ...[action.ref, "default.new"].map(ref => ({ permission: "rule_create", uid: uidOf("rule", ref) })),
    ]) ?? [];
  const needsApproval = useApprovalPolicy(action.ref).policy?.enabled;
  const isOffered = {
    schedule: canRun && canAddRule.includes(true) && !action.internal,
    notify: useCan("pack_list") && canAddRule.includes(true),
    approval: canAddPolicy,
    share: isAdmin && !action.internal,
  };
  const show = (open?: SetupStep): void =>
    void navigate({ search: old => ({ ...old, open, schedule: undefined }), replace: true });
  return (
    <>
      {BUTTONS.filter(([step]) => isOffered[step]).map(([step, icon, name]) => (
        <button key={step} type="button" className="button" onClick={() => show(step)}>
          <Icon name={icon} /> {step === "approval" && needsApproval ? "Approval required" : name}
        </button>
      ))}
      <Suspense>
        {open && isOffered[open] && (
          <SetupDialog key={open} action={action} step={open} onClose={() => show()} />
        )}
      </Suspense>
    </>
  );
}
