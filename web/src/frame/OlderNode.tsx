import { type ReactNode, useState, useSyncExternalStore } from "react";
import { hasMetOlderNode, onOlderNode } from "../api/olderNode.ts";
import { OlderNodeNotice } from "../ui/Notice.tsx";

/** The notice about an older node, for the parts of pages that have no place for it. */
export function OlderNode(): ReactNode {
  const hasMet = useSyncExternalStore(onOlderNode, hasMetOlderNode);
  const [isDismissed, setDismissed] = useState(false);
  if (!hasMet || isDismissed) return null;
  return (
    <div className="older-node-corner">
      <OlderNodeNotice>
        <div className="buttons">
          <button type="button" className="button" onClick={() => location.reload()}>
            Reload
          </button>
          <button type="button" className="button" onClick={() => setDismissed(true)}>
            Dismiss
          </button>
        </div>
      </OlderNodeNotice>
    </div>
  );
}
