import { Link } from "@tanstack/react-router";
import { Fragment, type ReactNode } from "react";

const MAX_LINKS = 5;

/** The first hosts of an execution, each with a link to its history. */
export function HostLinks({ label, hosts }: { label: string; hosts: string[] }): ReactNode {
  return (
    <span>
      {hosts.slice(0, MAX_LINKS).map((host, index) => (
        <Fragment key={host}>
          {index === 0 ? `${label} ` : ", "}
          <Link to="/executions" search={{ host }} title={`What ran on ${host}`}>
            {host}
          </Link>
        </Fragment>
      ))}
      {hosts.length > MAX_LINKS && ` and ${(hosts.length - MAX_LINKS).toLocaleString("en")} more`}
    </span>
  );
}
