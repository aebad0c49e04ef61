import type { ReactNode } from "react";
import { saveFile } from "../platform.ts";
import { CopyButton } from "../ui/CopyButton.tsx";
import { Icon } from "../ui/Icon.tsx";
import "./file-to-commit.css";

export interface PendingFile {
  pack: string;
  path: string;
  text: string;
}

/** A file for the repository that a pack comes from. */
export function FileToCommit({ pack, path, text, onBack }: PendingFile & { onBack?: () => void }): ReactNode {
  const download = (): void => saveFile(new Blob([text]), path.slice(path.lastIndexOf("/") + 1));
  return (
    <div className="file-to-commit">
      <p className="callout" role="status">
        <b>Not in effect yet.</b> Commit this file as <code>{path}</code> in the pack {pack}, and deploy the
        pack.
      </p>
      <pre>{text}</pre>
      <footer>
        <CopyButton text={text} name="Copy file" word="Copy" />
        <button type="button" className="button quiet" onClick={download}>
          <Icon name="download" /> Download
        </button>
        {onBack && (
          <button type="button" className="button" onClick={onBack}>
            Back
          </button>
        )}
      </footer>
    </div>
  );
}
