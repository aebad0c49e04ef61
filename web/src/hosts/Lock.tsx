import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { type HostDetails, releaseHostLock } from "../api/hosts.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { useHostChange } from "./queries.ts";

/** Says which execution has locked the host. A lock that has outlasted its work can be released. */
export function LockNotice({ host }: { host: HostDetails }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const releasing = useHostChange(() => releaseHostLock(host.name).then(() => setOpen(false)));
  if (!host.lock) return null;
  const { execution, message, is_kept: isKept, can_release: canRelease } = host.lock;
  return (
    <section className="callout host-notice" aria-label="Lock">
      <h2>{isKept ? "Locked: work may still be running" : "Locked"}</h2>
      <p>{message}</p>
      {execution && (
        <p>
          <Link to="/executions/$id" params={{ id: execution }}>
            Show the execution
          </Link>
        </p>
      )}
      {canRelease && (
        <button type="button" className="button" onClick={() => setOpen(true)}>
          Release the lock
        </button>
      )}
      {isOpen && canRelease && (
        <Confirm
          title={`Release ${host.name}?`}
          action="Release"
          isPending={releasing.isPending}
          error={releasing.error}
          onConfirm={() => releasing.mutate()}
          onClose={() => setOpen(false)}
        >
          <p>
            Waiting runs will start on the host at once, and the earlier command isn't stopped. Check on the
            host that it has ended.
          </p>
        </Confirm>
      )}
    </section>
  );
}
