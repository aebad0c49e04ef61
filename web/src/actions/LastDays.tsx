import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { DAYS } from "../catalog/activity.ts";
import { ActivityBars, type DailyCounts, sum } from "../ui/ActivityBars.tsx";

interface Props {
  action: string;
  /** `undefined` if it hasn't run lately, or while that isn't known. */
  counts: DailyCounts | undefined;
}

/** How often an action has run lately. It leads to these executions. */
export function LastDays({ action, counts }: Props): ReactNode {
  if (!counts) return null;
  const failed = sum(counts.failed);
  const all = sum(counts.good) + failed;
  const text = `${all.toLocaleString("en")} ${all === 1 ? "execution" : "executions"} in ${DAYS} days, ${failed.toLocaleString("en")} failed`;
  return (
    // The page of the action has such a link, too: with the keyboard, each row is one step.
    <Link
      className="last-days"
      to="/executions"
      search={{ action, since: `${DAYS}d`, tasks: "yes" }}
      tabIndex={-1}
    >
      <ActivityBars counts={counts} text={text} />
    </Link>
  );
}
