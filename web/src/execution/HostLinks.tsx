import { Link } from "@tanstack/react-router";
import { Fragment, type ReactNode } from "react";
import { useCan } from "../permissions.ts";

const MAX_LINKS = 5;

/** The first hosts of an execution. */
export function HostLinks({ label, hosts }: { label: string; hosts: string[] }): ReactNode {
  return (
    <span>
      {hosts.slice(0, MAX_LINKS).map((host, index) => (
        <Fragment key={host}>
          {index === 0 ? `${label} ` : ", "}
          <HostLink host={host} />
        </Fragment>
      ))}
      {hosts.length > MAX_LINKS && ` and ${(hosts.length - MAX_LINKS).toLocaleString("en")} more`}
    </span>
  );
}

/** The name of a host, with a link to its history for those who may see that. */
export function HostLink({ host, tabIndex }: { host: string; tabIndex?: number }): ReactNode {
  if (useCan("execution_list") === false) return host;
  return (
    <Link to="/executions" search={{ host }} title={`What ran on ${host}`} tabIndex={tabIndex}>
      {host}
    </Link>
  );
}
