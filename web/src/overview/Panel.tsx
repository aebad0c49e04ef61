import type { ReactNode } from "react";
import { type GeneralPermission, useCan } from "../permissions.ts";
import { Failure } from "../ui/Notice.tsx";

interface Props {
  title: string;
  /** Link to the page that has the details. */
  link: ReactNode;
  /** Without it the panel is left out, and requests nothing. */
  permission?: GeneralPermission;
  children: ReactNode;
}

/** One part of the overview. */
export function Panel({ title, link, permission, children }: Props): ReactNode {
  if (!useCan(permission)) return null;
  return (
    <section className="overview-panel" aria-label={title}>
      <header>
        <h2>{title}</h2>
        {link}
      </header>
      {children}
    </section>
  );
}

interface QueryState {
  error: Error | null;
  isPending: boolean;
  dataUpdatedAt: number;
  refetch: () => unknown;
}

/** Says that a panel's data are loading, or why they are missing or old. */
export function LoadState({ of }: { of: QueryState[] }): ReactNode {
  const failed = of.find(query => query.error);
  if (failed?.error)
    return <Failure error={failed.error} retry={failed.refetch} asOf={failed.dataUpdatedAt || undefined} />;
  return (
    of.some(query => query.isPending) && (
      <div className="skeleton" role="status" aria-label="Loading">
        <span />
      </div>
    )
  );
}
