import type { ReactNode } from "react";
import { SharePanel } from "../../access/SharePanel.tsx";
import type { Action } from "../../api/actions.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { Icon } from "../../ui/Icon.tsx";
import type { SetupStep } from "../search.ts";
import { ApprovalPanel } from "./ApprovalPanel.tsx";
import { NotifyPanel } from "./NotifyPanel.tsx";
import { SchedulePanel } from "./SchedulePanel.tsx";
import "./setup.css";

const TITLES = {
  schedule: "Schedule",
  notify: "Notify about",
  approval: "Require approval for",
  share: "Share",
};

interface Props {
  action: Action;
  step: SetupStep;
  onClose: () => void;
}

export function SetupDialog({ action, step, onClose }: Props): ReactNode {
  return (
    <Dialog title={`${TITLES[step]} ${action.title ? `“${action.title}”` : action.ref}`} onClose={onClose}>
      <div className="action-setup">
        {/* The browser closes the dialog, and returns the focus to the button that opened it. */}
        <form method="dialog">
          <button type="submit" className="button quiet" aria-label="Close">
            <Icon name="close" />
          </button>
        </form>
        {step === "schedule" && <SchedulePanel action={action} />}
        {step === "notify" && <NotifyPanel action={action} />}
        {step === "approval" && <ApprovalPanel action={action} />}
        {step === "share" && <SharePanel action={action.ref} />}
      </div>
    </Dialog>
  );
}
