import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { changeFiles, type Revision } from "../api/packs.ts";
import { useCan } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { DiffView } from "../ui/DiffView.tsx";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { differencesQuery, reloadPack, revisionsQuery } from "./queries.ts";

/** The current revision of a pack and former ones, which can come back. */
export function Revisions({ pack, selected }: { pack: string; selected: string | undefined }): ReactNode {
  const revisions = useQuery(revisionsQuery(pack));
  const fault = blockingError(revisions);
  if (fault) return <Failure error={fault} retry={revisions.refetch} />;
  if (!revisions.data) return <Skeleton />;
  if (revisions.data.length === 0) {
    return (
      <Notice title="This pack has no revisions">
        <p>It is built in, or its files were copied directly to the node.</p>
      </Notice>
    );
  }
  const former = revisions.data.find(revision => revision.id === selected && revision.replaced_at);
  return (
    <>
      <table className="rows" aria-label="Revisions">
        <thead>
          <tr>
            <th>Deployed</th>
            <th>Replaced</th>
            <th>Source</th>
            <th>
              <span className="offscreen">Compare</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {revisions.data.map(revision => (
            <tr key={revision.active_since}>
              <td data-label="Deployed">
                <Time at={Date.parse(revision.active_since)} />
              </td>
              <td data-label="Replaced">
                {revision.replaced_at ? <Time at={Date.parse(revision.replaced_at)} /> : "Current"}
              </td>
              <td data-label="Source">
                {revision.changed ? "Files edited" : `Installed from ${revision.source}`}
              </td>
              <td>
                {revision.replaced_at && (
                  <Link
                    to="/packs/$ref"
                    params={{ ref: pack }}
                    search={{ show: "revisions", revision: revision.id }}
                    aria-current={revision === former ? "true" : undefined}
                  >
                    Compare with current
                  </Link>
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
      {former && <Differences key={former.id} pack={pack} revision={former} />}
    </>
  );
}

function Differences({ pack, revision }: { pack: string; revision: Revision }): ReactNode {
  const client = useQueryClient();
  const files = useQuery(differencesQuery(pack, revision.id));
  const canChange = useCan("pack_install");
  const restoring = useMutation({
    mutationFn: () => changeFiles(pack, { revision: revision.id }, null),
    onSuccess: () => reloadPack(client, pack),
  });
  const fault = blockingError(files);
  if (fault) return <Failure error={fault} retry={files.refetch} />;
  if (!files.data) return <Skeleton />;
  return (
    <section aria-label="Changes">
      <h2>
        Changes since <Time at={Date.parse(revision.active_since)} />
        {canChange && files.data.length > 0 && (
          <button
            type="button"
            className="button"
            disabled={restoring.isPending}
            onClick={() => restoring.mutate()}
          >
            Roll back to this revision
          </button>
        )}
      </h2>
      {restoring.error && <p role="alert">{restoring.error.message}</p>}
      {files.data.length === 0 && <p className="quiet-text">No differences from the current revision.</p>}
      {files.data.map(({ path, text, before, after }) => (
        <details key={path} open={files.data.length === 1}>
          <summary>
            {path}
            {text && before === null && <small> new</small>}
            {text && after === null && <small> deleted</small>}
          </summary>
          {text ? (
            <DiffView before={before ?? ""} after={after ?? ""} />
          ) : (
            <p className="quiet-text">This file is binary or too large to display.</p>
          )}
        </details>
      ))}
    </section>
  );
}
