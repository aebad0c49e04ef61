import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";

/** The action of a policy as a link, or its pattern as text. */
export function PolicyTarget({ target }: { target: string }): ReactNode {
  if (target.endsWith("*")) return <code>{target}</code>;
  return (
    <Link to="/actions/$ref" params={{ ref: target }}>
      {target}
    </Link>
  );
}
