import { useQuery } from "@tanstack/react-query";
import { Link } from "@tanstack/react-router";
import type { ReactNode } from "react";
import { CopyButton } from "../ui/CopyButton.tsx";
import { driftQuery } from "./queries.ts";

/** The files of a pack that were edited since it was installed. */
export function Drift({ pack }: { pack: string }): ReactNode {
  const { data: files, error } = useQuery(driftQuery(pack));
  if (error) return <p role="alert">Can't check for drift: {error.message}</p>;
  if (!files?.length) return null;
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
