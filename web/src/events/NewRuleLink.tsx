import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { usePacksFor } from "../catalog/usePacksFor.ts";

/** Leads to the form for a rule that waits for a trigger, if the user may make one. */
export function NewRuleLink({ trigger, children }: { trigger: string; children: ReactNode }): ReactNode {
  return (
    usePacksFor("rule").length > 0 && (
      <Link to="/rules/new" search={{ trigger }} className="button primary">
        {children}
      </Link>
    )
  );
}
