import { type ReactNode, useState } from "react";
import { type Host, trustHostKey } from "../api/hosts.ts";
import { useSession } from "../session.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { useHostChange } from "./queries.ts";

interface Props {
  host: Host;
  fingerprint: string;
  onTrusted: () => void;
}

/** Explains a key that the host has presented and Squall has rejected. An administrator can trust it. */
export function RejectedKey({ host, fingerprint, onTrusted }: Props): ReactNode {
  const { isAdmin } = useSession().user;
  const [isOpen, setOpen] = useState(false);
  const trusting = useHostChange(() => trustHostKey(host.name, fingerprint).then(onTrusted));
  const [trusted] = host.host_keys;
  return (
    <section className="callout host-notice" aria-label="Rejected host key">
      <h2>{trusted ? "The host's key has changed" : "The host's key isn't trusted"}</h2>
      <dl className="host-facts">
        {trusted && (
          <div>
            <dt>Trusted</dt>
            <dd>
              <code>{trusted.fingerprint}</code>
            </dd>
          </div>
        )}
        <div>
          <dt>Presented</dt>
          <dd>
            <code>{fingerprint}</code>
          </dd>
        </div>
      </dl>
      <p>Squall won't log in until an administrator trusts the presented key.</p>
      {isAdmin && (
        <button type="button" className="button" onClick={() => setOpen(true)}>
          Trust the presented key
        </button>
      )}
      {isOpen && (
        <Confirm
          title={`Trust this key for ${host.name}?`}
          action="Trust"
          isPending={trusting.isPending}
          error={trusting.error}
          onConfirm={() => trusting.mutate()}
          onClose={() => setOpen(false)}
        >
          <p>
            <code>{fingerprint}</code>
          </p>
          <p>
            Trust it only if the host is new or was reinstalled, or if its console shows this fingerprint.
            Otherwise, somebody may be intercepting the connection.
          </p>
        </Confirm>
      )}
    </section>
  );
}
