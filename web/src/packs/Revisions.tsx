import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { isUpload, type Revision, rollbackOf } from "../api/packs.ts";
import { differencesQuery, revisionsQuery } from "../catalog/packs.ts";
import { useCanForPack } from "../permissions.ts";
import { Time } from "../time/Time.tsx";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { FileDifferences } from "./FileDifferences.tsx";
import { PlanButton } from "./PlanButton.tsx";

/** The current revision of a pack and former ones, which can come back. */
export function Revisions({ pack, selected }: { pack: string; selected: string | undefined }): ReactNode {
  const revisions = useQuery(revisionsQuery(pack));
  const canChange = useCanForPack("pack_install", pack);
  const fault = blockingError(revisions);
  if (fault) return <Failure error={fault} retry={revisions.refetch} />;
  if (!revisions.data) return <Skeleton />;
  if (revisions.data.length === 0) {
    return (
      <Notice title="This pack has no history">
        <p>It is built in, or its files were copied directly to the node.</p>
      </Notice>
    );
  }
  const former = revisions.data.find(revision => revision.id === selected && revision.replaced_at);
  return (
    <>
      <table className="rows" aria-label="History">
        <thead>
          <tr>
            <th>Version</th>
            <th>Deployed</th>
            <th>Author</th>
            <th>Change</th>
            <th>
              <span className="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {revisions.data.map((revision, index) => (
            <tr key={revision.active_since}>
              <td data-label="Version">
                <b>{revision.version}</b>{" "}
                {revision.commit && <code title={revision.commit}>{revision.commit.slice(0, 8)}</code>}
              </td>
              <td data-label="Deployed">
                <Time at={Date.parse(revision.active_since)} />
              </td>
              <td data-label="Author">{revision.user}</td>
              <td data-label="Change">
                <span>
                  {changeOf(revision)}
                  <EditedFiles pack={pack} revision={revision} previous={revisions.data[index + 1]} />
                </span>
              </td>
              <td>
                {revision.replaced_at ? (
                  <div className="buttons">
                    <Link
                      to="/packs/$ref"
                      params={{ ref: pack }}
                      search={{ show: "revisions", revision: revision.id }}
                      aria-current={revision === former ? "true" : undefined}
                    >
                      Compare with current
                    </Link>
                    {canChange && (
                      <PlanButton action="Roll back" pack={pack} installation={rollbackOf(pack, revision.id)}>
                        <p>
                          Restores the revision deployed <Time at={Date.parse(revision.active_since)} />
                          {revision.user && ` by ${revision.user}`}.
                        </p>
                      </PlanButton>
                    )}
                  </div>
                ) : (
                  <span className="state" data-group="done">
                    Current
                  </span>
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

function changeOf({ cause, changed, source, pin }: Revision): string {
  if (cause === "rollback") return "Rolled back";
  if (cause ? cause === "edit" : changed) return "Files edited";
  if (isUpload(source)) return "Created or uploaded";
  return `Installed from ${source}${pin ? `, pinned to ${pin}` : ""}`;
}

const MAX_NAMED_FILES = 3;

interface EditedProps {
  pack: string;
  revision: Revision;
  previous: Revision | undefined;
}

/** Names the files in which an edit differs from the previous revision in the list. */
function EditedFiles({ pack, revision, previous }: EditedProps): ReactNode {
  const { data: files = [] } = useQuery({
    ...differencesQuery(pack, previous?.id ?? "", revision.id),
    enabled: revision.cause === "edit" && previous !== undefined,
  });
  if (files.length === 0) return null;
  const names = files.slice(0, MAX_NAMED_FILES).map(file => file.path);
  const more = files.length - names.length;
  return `: ${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}`;
}

function Differences({ pack, revision }: { pack: string; revision: Revision }): ReactNode {
  const files = useQuery(differencesQuery(pack, revision.id));
  const fault = blockingError(files);
  if (fault) return <Failure error={fault} retry={files.refetch} />;
  if (!files.data) return <Skeleton />;
  return (
    <section aria-label="Changes">
      <h2>
        Changes since <Time at={Date.parse(revision.active_since)} />
      </h2>
      {files.data.length === 0 && <p className="quiet-text">No differences from the current revision.</p>}
      <FileDifferences files={files.data} />
    </section>
  );
}
