import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import { type ReactNode, useState } from "react";
import type { Action } from "../api/actions.ts";
import { entryPointQuery } from "../catalog/actions.ts";
import { Failure, Skeleton } from "../ui/Notice.tsx";

/** The script or workflow of an action, as it is now. */
export function Source({ action }: { action: Action }): ReactNode {
  const [isOpen, setOpen] = useState(false);
  const source = useQuery({ ...entryPointQuery(action.ref), enabled: isOpen });
  if (!action.entry_point) return null;
  const path = `actions/${action.entry_point}`;
  return (
    <section className="source" aria-label="Source">
      <details open={isOpen} onToggle={event => setOpen(event.currentTarget.open)}>
        <summary>Source</summary>
        <p>
          <Link to="/packs/$ref" params={{ ref: action.pack }} search={{ show: "files", file: path }}>
            {path}
          </Link>
        </p>
        {source.error && <Failure error={source.error} retry={source.refetch} />}
        {isOpen && source.isPending && <Skeleton />}
        {source.data === null && <p>File not found in the pack.</p>}
        {source.data && <pre>{source.data}</pre>}
      </details>
    </section>
  );
}
