import { useQuery } from "@tanstack/react-query";
import { type ReactNode, useId } from "react";
import { ApiError } from "../api/request.ts";
import { blockingError } from "./blockingError.ts";
import { DiffView } from "./DiffView.tsx";
import { Failure, Skeleton } from "./Notice.tsx";

/** Returns `true` if somebody else has changed a resource since it was read. */
export function isOvertaken(error: Error | null): boolean {
  return error instanceof ApiError && error.status === 412;
}

/** A resource as somebody else has saved it. */
export interface Theirs {
  text: string;
  version: string | null;
}

interface Props {
  read: (signal: AbortSignal) => Promise<Theirs>;
  mine: string;
  /** Called with the version that is to be replaced. */
  onKeepMine: (version: string | null) => void;
  onTakeTheirs: () => void;
}

/** Shows what would be overwritten, and lets the user decide. */
export function Conflict({ read, mine, onKeepMine, onTakeTheirs }: Props): ReactNode {
  const theirs = useQuery({
    queryKey: ["conflict", useId()],
    queryFn: ({ signal }) => read(signal),
    staleTime: 0,
    gcTime: 0,
  });
  const fault = blockingError(theirs);
  if (fault) return <Failure error={fault} retry={theirs.refetch} />;
  if (!theirs.data) return <Skeleton />;
  const { text, version } = theirs.data;
  return (
    <section role="alert" aria-label="Edit conflict">
      <h2>Someone else changed this while you were editing it. Overwriting makes these changes:</h2>
      <DiffView before={text} after={mine} />
      <div className="buttons">
        <button type="button" className="button" onClick={() => onKeepMine(version)}>
          Overwrite
        </button>
        <button type="button" className="button" onClick={onTakeTheirs}>
          Discard my changes
        </button>
      </div>
    </section>
  );
}
