import { useQuery } from "@tanstack/react-query";
import { getRouteApi, Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import { deleteHost, type HostDetails, testHost } from "../api/hosts.ts";
import { useCan } from "../permissions.ts";
import { useSession } from "../session.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useBackKey } from "../ui/useBackKey.ts";
import { loginOf } from "./describe.ts";
import { HostForm } from "./HostForm.tsx";
import { HostRuns } from "./HostRuns.tsx";
import { FailedTestNotice, LastTest } from "./LastTest.tsx";
import { LockNotice } from "./Lock.tsx";
import { LoginChecks } from "./LoginChecks.tsx";
import { MaintenanceDialog, MaintenanceNotice } from "./Maintenance.tsx";
import { HostProtection } from "./Protection.tsx";
import { hostQuery, useHostChange } from "./queries.ts";
import { RejectedKey } from "./RejectedKey.tsx";

const route = getRouteApi("/hosts/$name");

export function HostPage(): ReactNode {
  useBackKey("/hosts");
  const { name } = route.useParams();
  const stored = useQuery(hostQuery(name));
  const fault = blockingError(stored);
  if (fault) return <Failure error={fault} retry={stored.refetch} />;
  return stored.data ? <Details key={name} host={stored.data} /> : <Skeleton />;
}

function Details({ host }: { host: HostDetails }): ReactNode {
  const { name } = host;
  const navigate = route.useNavigate();
  const { isAdmin } = useSession().user;
  const canListRuns = useCan("execution_list");
  const [mode, setMode] = useState<"view" | "edit" | "maintain" | "delete">("view");
  const close = (): void => setMode("view");
  const testing = useHostChange(() => testHost(name));
  const deleting = useHostChange(() => deleteHost(name).then(() => navigate({ to: "/hosts" })));
  const rejected = host.rejected_key?.fingerprint;
  return (
    <div className="page narrow">
      <header>
        <nav aria-label="Breadcrumb">
          <Link to="/hosts">Hosts</Link>
        </nav>
        <h1>{name}</h1>
      </header>
      <div className="buttons">
        {host.can_test && (
          <button
            type="button"
            className="button primary"
            disabled={testing.isPending}
            onClick={() => testing.mutate()}
          >
            {testing.isPending ? "Testing…" : "Test login"}
          </button>
        )}
        {host.can_maintain && !host.maintenance && (
          <button type="button" className="button" onClick={() => setMode("maintain")}>
            Start maintenance
          </button>
        )}
        {isAdmin && (
          <>
            <button type="button" className="button" onClick={() => setMode("edit")}>
              Edit
            </button>
            <button type="button" className="button quiet" onClick={() => setMode("delete")}>
              Delete
            </button>
          </>
        )}
      </div>
      <MaintenanceNotice host={host} />
      <LockNotice host={host} />
      {rejected && (
        <RejectedKey key={rejected} host={host} fingerprint={rejected} onTrusted={() => testing.mutate()} />
      )}
      {testing.error && <p role="alert">{testing.error.message}</p>}
      {testing.data ? (
        <LoginChecks host={host} test={testing.data} />
      ) : (
        <FailedTestNotice test={host.last_test} />
      )}
      <section aria-label="Settings">
        <h2>Settings</h2>
        {mode === "edit" ? (
          <HostForm
            host={host}
            onSaved={() => {
              testing.reset();
              close();
            }}
            onCancel={close}
          />
        ) : (
          <Facts host={host} />
        )}
      </section>
      <HostProtection host={host} />
      <Access access={host.access} />
      {canListRuns && (
        <>
          <HostRuns host={name} completed={false} />
          <HostRuns host={name} completed />
        </>
      )}
      {mode === "maintain" && <MaintenanceDialog name={name} onClose={close} />}
      {mode === "delete" && (
        <Confirm
          title={`Delete host ${name}?`}
          action="Delete"
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={() => deleting.mutate()}
          onClose={close}
        >
          <p>
            Waiting executions that have selected it will fail, and Squall forgets its host key. Its history
            stays.
          </p>
        </Confirm>
      )}
    </div>
  );
}

function Facts({ host }: { host: HostDetails }): ReactNode {
  const facts = {
    Login: loginOf(host),
    Selectors: [`host:${host.name}`, ...host.groups.map(group => `group:${group}`)].join(", "),
    "SSH key": host.key ?? "The node's own",
    "Host key": host.host_keys.map(key => key.fingerprint).join(", ") || "None recorded yet",
    "Last test": <LastTest test={host.last_test} />,
    "Managed by": host.source,
  };
  return (
    <dl className="host-facts">
      {Object.entries(facts).map(
        ([label, text]) =>
          text && (
            <div key={label}>
              <dt>{label}</dt>
              <dd>{text}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

function Access({ access }: Pick<HostDetails, "access">): ReactNode {
  return (
    <section aria-label="Who may use it">
      <h2>Who may use it</h2>
      <ul>
        <li>{access ? "Administrators" : "All users, because role-based access control is off"}</li>
        {access?.map(({ kind, name, through, permissions, users }) => (
          <li key={[kind, name, through, permissions].join()}>
            {kind === "team" ? "The actions of team" : "Role"} <b>{name}</b> ({users.join(", ") || "no users"}
            ){kind === "role" && `: ${permissions.join(", ").replaceAll("host_", "")}`}, through {through}
          </li>
        ))}
      </ul>
    </section>
  );
}
