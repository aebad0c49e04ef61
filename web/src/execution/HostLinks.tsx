import { Link } from "@tanstack/react-router";
import { Fragment, type ReactNode } from "react";
import { useCan } from "../permissions.ts";

const MAX_LINKS = 5;

/** The first hosts of an execution, each with a link to its history for those who may see that. */
export function HostLinks({ label, hosts }: { label: string; hosts: string[] }): ReactNode {
  const canList = useCan("execution_list");
  return (
    <span>
      {hosts.slice(0, MAX_LINKS).map((host, index) => (
        <Fragment key={host}>
          {index === 0 ? `${label} ` : ", "}
          {canList === false ? (
            host
          ) : (
            <Link to="/executions" search={{ host }} title={`What ran on ${host}`}>
              {host}
            </Link>
          )}
        </Fragment>
      ))}
      {hosts.length > MAX_LINKS && ` and ${(hosts.length - MAX_LINKS).toLocaleString("en")} more`}
    </span>
  );
}
