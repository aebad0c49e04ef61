import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { type BulkChange, type BulkOperation, stopBulk } from "../../api/bulk.ts";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { bulkQuery } from "./queries.ts";

/** What has become of an execution. */
const DONE: Record<BulkChange, string> = {
  cancel: "canceled",
  pause: "asked to pause",
  resume: "resumed",
  rerun: "re-run",
};

/** How far a change of many executions has come. It goes on whether or not somebody looks. */
export function BulkProgress({ id }: { id: string }): ReactNode {
  const client = useQueryClient();
  const operation = useQuery(bulkQuery(id));
  const stopping = useMutation({
    mutationFn: () => stopBulk(id),
    onSuccess: stopped => client.setQueryData(bulkQuery(id).queryKey, stopped),
  });
  if (!operation.data) {
    return operation.error ? <Failure error={operation.error} retry={operation.refetch} /> : <Skeleton />;
  }
  const { change, total, changed, failed, ended_at } = operation.data;
  const left = total - changed - failed;
  return (
    <div className="bulk-progress">
      <p role="status">
        {ended_at === null && <progress max={total} value={total - left} aria-label="Progress" />}
        {changed.toLocaleString("en")} of {total.toLocaleString("en")} {DONE[change]}
        {ended_at !== null && left > 0 && `. Stopped: ${left.toLocaleString("en")} unchanged`}
      </p>
      <Failures operation={operation.data} />
      {stopping.error && <p role="alert">{stopping.error.message}</p>}
      {ended_at === null && (
        <button
          type="button"
          className="button"
          disabled={stopping.isPending}
          onClick={() => stopping.mutate()}
        >
          Stop
        </button>
      )}
    </div>
  );
}

function Failures({ operation }: { operation: BulkOperation }): ReactNode {
  const { failed, failures } = operation;
  if (failed === 0) return null;
  return (
    <section aria-label="Failures">
      <p role="alert">{failed.toLocaleString("en")} failed:</p>
      <ul>
        {failures.map(({ execution, reason }) => (
          <li key={execution}>
            <Link to="/executions/$id" params={{ id: execution }}>
              <code>{execution}</code>
            </Link>{" "}
            {reason}
          </li>
        ))}
        {failed > failures.length && <li>{(failed - failures.length).toLocaleString("en")} more</li>}
      </ul>
    </section>
  );
}
