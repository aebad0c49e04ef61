import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { Host, LoginTest } from "../api/hosts.ts";
import { useSession } from "../session.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { LOGIN_STEPS } from "./describe.ts";
import { PublicKey } from "./PublicKey.tsx";
import { sshKeysQuery } from "./queries.ts";

const ICONS = { ok: "succeeded", warning: "pending", failed: "failed" } as const;
const PREFIXES = { ok: "", warning: "Warning: ", failed: "Failed: " };

/** The steps of a tested login. A refused one comes with the public key to paste. */
export function LoginChecks({ host, test }: { host: Host; test: LoginTest }): ReactNode {
  const { isAdmin } = useSession().user;
  const sshKey = useQuery({ ...sshKeysQuery, enabled: isAdmin }).data?.find(key => key.name === host.key);
  return (
    <section className="host-card" aria-label="Login test">
      <h2>
        {test.succeeded ? "The login works" : "The login failed"} from node {test.node}
      </h2>
      <dl className="host-facts">
        {test.checks.map(({ step, state, message, advice }) => (
          <div key={step}>
            <dt>
              <StatusIcon status={ICONS[state]} />
              {LOGIN_STEPS[step]}
            </dt>
            <dd>
              <p>
                <b>{PREFIXES[state]}</b>
                {message}
              </p>
              {advice && <p className="quiet-text">{advice}</p>}
              {step === "login" && state === "failed" && sshKey && <PublicKey sshKey={sshKey} />}
            </dd>
          </div>
        ))}
      </dl>
    </section>
  );
}
