import { keepPreviousData, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { listFiles, MAX_FILES } from "../api/files.ts";
import { FileLink, FileOwner } from "./FileLink.tsx";
import { ListLimit } from "./ListLimit.tsx";
import { Failure } from "./Notice.tsx";
import { ShortList } from "./ShortList.tsx";

const GROUPS = [
  ["output", "Output files"],
  ["input", "Input files"],
] as const;

/** The files of an execution and its tasks. They are listed again when `status` changes. */
export function Files({ id, status }: { id: string; status: string }): ReactNode {
  const {
    data = [],
    error,
    refetch,
  } = useQuery({
    queryKey: ["execution files", id, status],
    queryFn: ({ signal }) => listFiles(id, signal),
    placeholderData: keepPreviousData,
  });
  if (error) return <Failure error={error} retry={refetch} />;
  if (data.length === 0) return null;
  return (
    <div className="run-files">
      <FileOwner value={id}>
        {GROUPS.filter(([kind]) => data.some(file => file.kind === kind)).map(([kind, title]) => (
          <section key={kind} aria-label={title} data-kind={kind}>
            <h2>{title}</h2>
            <ShortList>
              {data
                .filter(file => file.kind === kind)
                .map(file => (
                  <li key={file.$file}>
                    <FileLink file={file} />
                  </li>
                ))}
            </ShortList>
          </section>
        ))}
      </FileOwner>
      <ListLimit list={data} name="files" limit={MAX_FILES} />
    </div>
  );
}
