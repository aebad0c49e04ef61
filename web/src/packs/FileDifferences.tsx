import type { ReactNode } from "react";
import type { FileDifference } from "../api/packs.ts";
import { DiffView } from "../ui/DiffView.tsx";

/** Files that differ, each of which expands to its changed lines. */
export function FileDifferences({ files }: { files: FileDifference[] }): ReactNode {
  return files.map(({ path, text, before, after }) => (
    <details key={path} open={files.length === 1}>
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
  ));
}
