import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import type { RawExecution } from "../api/raw.ts";
import { isFields } from "../api/values.ts";
import { StatusIcon } from "../status/StatusIcon.tsx";
import { hostsOf } from "./hosts.ts";
import { resultQuery } from "./queries.ts";

const MAX_SUMMARY_LENGTH = 200;

/** A row for each host of a completed remote action or playbook. Nothing for other executions. */
export function HostTable({ raw }: { raw: RawExecution }): ReactNode {
  const isPlaybook = raw.action?.ref === "core.playbook";
  const hasHosts = isPlaybook || raw.action?.runner_type?.startsWith("remote-shell-");
  const enabled = Boolean(raw.end_timestamp && hasHosts);
  const { data } = useQuery({ ...resultQuery(raw.id, raw.status), enabled });
  const hosts = enabled ? hostsOf(isPlaybook && isFields(data) ? data.hosts : data) : [];
  if (hosts.length === 0) return null;
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a region that scrolls must be reachable by keyboard
    <section className="hosts" aria-label="Hosts" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <th>Host</th>
            <th>Exit code</th>
            <th>Last line</th>
          </tr>
        </thead>
        <tbody>
          {hosts.map(({ name, status, exitCode, summary }) => (
            <tr key={name}>
              <td>
                <span className="host-name">
                  <StatusIcon status={status} label />
                  {name}
                </span>
              </td>
              <td>{exitCode}</td>
              <td>{summary.slice(0, MAX_SUMMARY_LENGTH)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
