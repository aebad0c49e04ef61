import type { ReactNode } from "react";
import type { Row } from "../../api/executions.ts";
import { toleratedFailures, toleratedHeadline } from "./tolerated.ts";
import { useTable } from "./useTable.ts";

/** Warns of the failures of a run that has succeeded. */
export function ToleratedFailures({ row }: { row: Row }): ReactNode {
  // The first page has the failures, whichever rows the user has selected.
  const { data: table } = useTable(row, {});
  if (!table) return null;
  return (
    <section className="cause" data-group="asking" data-is-brief aria-label="Tolerated failures">
      <h2>{toleratedHeadline(table)}</h2>
      <p>{toleratedFailures(table).join(" ")}</p>
    </section>
  );
}
