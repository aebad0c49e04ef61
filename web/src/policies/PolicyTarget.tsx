import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { namesHosts } from "./hostTargets.ts";

/** The action or hosts of a policy as a link, or its pattern as text. */
export function PolicyTarget({ target }: { target: string }): ReactNode {
  if (target.endsWith("*")) return <code>{target}</code>;
  if (namesHosts(target)) {
    return (
      <Link to="/hosts" search={{ q: target }}>
        {target}
      </Link>
    );
  }
  return (
    <Link to="/actions/$ref" params={{ ref: target }}>
      {target}
    </Link>
  );
}
