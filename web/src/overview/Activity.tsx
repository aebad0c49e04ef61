import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { Group } from "../api/status.ts";
import { sumGroups } from "../executions/chart/bars.ts";
import { Chart } from "../executions/chart/Chart.tsx";
import { histogramQuery } from "../executions/chart/useHistogram.ts";
import { statusText } from "../executions/search.ts";
import { LoadState } from "./Panel.tsx";

const LAST_DAY = { since: "1d" };

const TOTALS: [name: string, groups: Group[]][] = [
  ["Succeeded", ["done"]],
  ["Failed", ["failed"]],
  ["Running", ["active"]],
  ["Waiting", ["waiting"]],
  ["Paused or needs approval", ["asking"]],
  ["Canceled", ["stopped"]],
];

/** The executions of the last 24 hours, by outcome and over time. Tasks of workflows don't count. */
export function Activity(): ReactNode {
  const histogram = useQuery({ ...histogramQuery(LAST_DAY), staleTime: 0 });
  const sums = histogram.data && sumGroups(histogram.data.bars.map(bar => bar.counts));
  return (
    <>
      {histogram.error && <LoadState of={[histogram]} />}
      <nav className="totals" aria-label="Status">
        {TOTALS.map(([name, groups]) => {
          const count = sums && groups.reduce((sum, group) => sum + (sums.get(group) ?? 0), 0);
          return (
            <Link key={name} to="/executions" search={{ ...LAST_DAY, status: statusText(groups) }}>
              <b data-group={count ? groups[0] : undefined}>{count?.toLocaleString("en") ?? "–"}</b> {name}
            </Link>
          );
        })}
      </nav>
      {sums?.size === 0 ? (
        <p className="quiet-text">No executions in the last 24 hours.</p>
      ) : (
        <Chart search={LAST_DAY} histogram={histogram.data} hasScale />
      )}
    </>
  );
}
