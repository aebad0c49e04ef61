import { createContext, type ReactNode, use } from "react";
import { fileAddress } from "../api/files.ts";
import type { FileRef } from "../api/generated.ts";
import { Icon } from "./Icon.tsx";

/** ID of the execution whose values are shown. Files are downloaded with its permissions. */
export const FileOwner = createContext<string | null>(null);

export function sizeText(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  const [size, unit] = bytes < 1024 ** 2 ? [bytes / 1024, "KiB"] : [bytes / 1024 ** 2, "MiB"];
  return `${Number(size.toFixed(1))} ${unit}`;
}

/** A file's name and size. Within a `FileOwner`, it is a link that downloads the file, unless that is secret. */
export function FileLink({ file }: { file: FileRef }): ReactNode {
  const owner = use(FileOwner);
  const label = (
    <>
      <span>{file.name}</span> <small>{file.secret ? "secret" : sizeText(file.size)}</small>
    </>
  );
  if (!owner || file.secret) return <span className="file-link">{label}</span>;
  return (
    <a className="file-link" href={fileAddress(owner, file)} download>
      <Icon name="download" /> {label}
    </a>
  );
}
