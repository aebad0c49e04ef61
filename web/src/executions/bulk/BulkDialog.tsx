import { useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useId, useState } from "react";
import {
  type BulkChange,
  type BulkCount,
  type BulkSelection,
  bulkCommand,
  countBulk,
  startBulk,
} from "../../api/bulk.ts";
import { ApiError } from "../../api/request.ts";
import { randomName } from "../../platform.ts";
import { CopyButton } from "../../ui/CopyButton.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Failure, Skeleton } from "../../ui/Notice.tsx";
import { OPERATIONS } from "../selection.ts";
import { BulkProgress } from "./BulkProgress.tsx";

interface Props {
  change: BulkChange;
  selection: BulkSelection;
  /** Number of selected executions, also of those that can't be changed. */
  selected: number;
  onClose: () => void;
}

/** Names the number of executions that will be changed, and has the server change them. */
export function BulkDialog({ change, selection, selected, onClose }: Props): ReactNode {
  const { name } = OPERATIONS[change];
  const counted = useQuery({
    queryKey: ["bulk count", useId()],
    queryFn: ({ signal }) => countBulk(change, selection, signal),
    staleTime: Number.POSITIVE_INFINITY,
    gcTime: 0,
  });
  // A double click begins it once: the second request waits for the first one, and gets the same answer.
  const [key] = useState(randomName);
  const count = counted.data?.count ?? null;
  const starting = useMutation({
    scope: { id: key },
    mutationFn: () => startBulk(change, selection, count ?? 0, key),
    onError: error => {
      // More match by now: the button names their number.
      if (error instanceof ApiError && error.status === 409) void counted.refetch();
    },
  });
  const shown = (starting.data?.total ?? count)?.toLocaleString("en");
  return (
    <Dialog title={shown === undefined ? name : `${name}: ${shown} executions`} onClose={onClose}>
      {starting.data ? (
        <BulkProgress id={starting.data.id} />
      ) : (
        <>
          {counted.isPending && <Skeleton />}
          {counted.error && <Failure error={counted.error} retry={counted.refetch} />}
          {counted.data && <Others count={counted.data} selected={selected} />}
          {starting.error && <p role="alert">{starting.error.message}</p>}
        </>
      )}
      <footer>
        {starting.data ? (
          <Link className="button" to="/executions/bulk/$id" params={{ id: starting.data.id }}>
            View details
          </Link>
        ) : (
          <CopyButton text={() => bulkCommand(location.origin, change, selection)} name="Copy as command" />
        )}
        <button type="button" className="button" onClick={onClose}>
          Close
        </button>
        {!starting.data && (
          <button
            type="button"
            className="button primary"
            disabled={!count || count > (counted.data?.max ?? 0) || starting.isPending}
            onClick={() => starting.mutate()}
          >
            {name} {shown}
          </button>
        )}
      </footer>
    </Dialog>
  );
}

/** Why the change doesn't concern all that were selected. */
function Others({ count, selected }: { count: BulkCount; selected: number }): ReactNode {
  const impossible = selected - count.count - count.not_permitted;
  const text = (number: number): string => number.toLocaleString("en");
  return (
    <>
      {impossible > 0 && <p>Skipping {text(impossible)}: not applicable.</p>}
      {count.not_permitted > 0 && <p>Skipping {text(count.not_permitted)}: you don't have permission.</p>}
      {count.count > count.max && (
        <p role="alert">
          A bulk operation is limited to {text(count.max)} executions. Narrow the time range or add filters.
        </p>
      )}
    </>
  );
}
