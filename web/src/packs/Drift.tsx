import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import type { ChangedFile } from "../api/generated.ts";
import { isUpload } from "../api/packs.ts";
import { driftQuery, packQuery, revisionsQuery } from "../catalog/packs.ts";
import { CopyButton } from "../ui/CopyButton.tsx";

/** Returns `true` if a pack with these files had only its manifest before the edits. */
function wasEmpty(paths: string[], edits: ChangedFile[]): boolean {
  const added = new Set(edits.filter(edit => edit.change === "added").map(edit => edit.path));
  return [...paths, ...edits.map(edit => edit.path)].every(path => path === "pack.yaml" || added.has(path));
}

/** The files of a pack that were edited since it was installed. */
export function Drift({ pack }: { pack: string }): ReactNode {
  const { data: files, error } = useQuery(driftQuery(pack));
  const paths = useQuery(packQuery(pack)).data?.files ?? [];
  const revisions = useQuery({ ...revisionsQuery(pack), enabled: !!files?.length });
  if (error) return <p role="alert">Can't check for drift: {error.message}</p>;
  if (!files?.length || revisions.isPending) return null;
  // A pack that was created here has no source to drift from.
  const source = revisions.data?.find(revision => !revision.replaced_at)?.source ?? "";
  if (isUpload(source) && wasEmpty(paths, files)) return null;
  const command = `st2 pack export ${pack} ./${pack}`;
  return (
    <details className="callout drift">
      <summary>
        <b>Drift:</b> {files.length === 1 ? "1 file was" : `${files.length} files were`} edited since the pack
        was installed
      </summary>
      <ul aria-label="Edited files">
        {files.map(({ path, change }) => (
          <li key={path}>
            {change === "removed" ? (
              path
            ) : (
              <Link to="/packs/$ref" params={{ ref: pack }} search={{ show: "files", file: path }}>
                {path}
              </Link>
            )}{" "}
            ({change})
          </li>
        ))}
      </ul>
      <p className="buttons">
        An update can overwrite these edits. To copy them to your repository: <code>{command}</code>
        <CopyButton text={command} name="Copy export command" />
      </p>
    </details>
  );
}
