import { useQuery } from "@tanstack/react-query";
import { Link, useNavigate } from "@tanstack/react-router";
import { type FormEvent, type ReactNode, useState } from "react";
import { READ_ONLY_PACK } from "../catalog/packState.ts";
import { treeQuery } from "../catalog/packs.ts";
import { useCanForPack } from "../permissions.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Failure, Notice, Skeleton } from "../ui/Notice.tsx";
import { FileEditor } from "./FileEditor.tsx";
import { type Folder, folderOf } from "./folders.ts";

/** The files of a pack as a tree, with the open one beside it. */
export function Files({ pack, path }: { pack: string; path: string | undefined }): ReactNode {
  const tree = useQuery(treeQuery(pack));
  const isAllowed = useCanForPack("pack_install", pack) === true;
  const fault = blockingError(tree);
  if (fault) return <Failure error={fault} retry={tree.refetch} />;
  if (tree.data === undefined) return <Skeleton />;
  if (tree.data === null) return <Notice title="This pack's files aren't available on this node" />;
  const canChange = isAllowed && pack !== READ_ONLY_PACK;
  const isNew = path !== undefined && tree.data.files.every(file => file.path !== path);
  return (
    <div className="files">
      <section aria-label="Files">
        <Entries folder={folderOf(tree.data.files)} pack={pack} current={path} />
        {canChange && <NewFile pack={pack} />}
      </section>
      {path !== undefined && (
        <FileEditor
          key={path}
          pack={pack}
          path={path}
          isNew={isNew}
          version={tree.data.version}
          canChange={canChange}
        />
      )}
    </div>
  );
}

interface EntriesProps {
  folder: Folder;
  pack: string;
  current: string | undefined;
}

function Entries({ folder, pack, current }: EntriesProps): ReactNode {
  return (
    <ul>
      {folder.folders.map(inner => (
        <li key={inner.path}>
          <details open={current?.startsWith(`${inner.path}/`)}>
            <summary>{inner.path.split("/").at(-1)}</summary>
            <Entries folder={inner} pack={pack} current={current} />
          </details>
        </li>
      ))}
      {folder.files.map(({ path }) => (
        <li key={path}>
          <Link
            to="/packs/$ref"
            params={{ ref: pack }}
            search={{ show: "files", file: path }}
            aria-current={path === current ? "true" : undefined}
          >
            {path.split("/").at(-1)}
          </Link>
        </li>
      ))}
    </ul>
  );
}

function NewFile({ pack }: { pack: string }): ReactNode {
  const navigate = useNavigate();
  const [path, setPath] = useState("");
  const submit = (event: FormEvent): void => {
    event.preventDefault();
    const file = path.trim();
    if (file) void navigate({ to: "/packs/$ref", params: { ref: pack }, search: { show: "files", file } });
    setPath("");
  };
  return (
    <form className="buttons" onSubmit={submit}>
      <input
        className="input"
        aria-label="New file path"
        placeholder="actions/new.yaml"
        value={path}
        onChange={event => setPath(event.target.value)}
      />
      <button type="submit" className="button">
        New file
      </button>
    </form>
  );
}
