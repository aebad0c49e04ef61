import { useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useNavigate } from "@tanstack/react-router";
import { type KeyboardEvent, type ReactNode, useState } from "react";
import { changeFiles, getTree, readFile } from "../api/packs.ts";
import { fileQuery, reloadPack } from "../catalog/packs.ts";
import { blockingError } from "../ui/blockingError.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Conflict, isOvertaken } from "../ui/Conflict.tsx";
import { DiffView } from "../ui/DiffView.tsx";
import { Failure, Skeleton } from "../ui/Notice.tsx";
import { useKeptText } from "../ui/useKeptText.ts";

interface Props {
  pack: string;
  path: string;
  isNew: boolean;
  /** Version of all files, which the change is based on. */
  version: string | null;
  canChange: boolean;
}

/** A file of a pack. Ctrl-S saves it. */
export function FileEditor(props: Props): ReactNode {
  const { pack, path, isNew } = props;
  const file = useQuery({ ...fileQuery(pack, path), enabled: !isNew });
  const fault = blockingError(file);
  if (fault) return <Failure error={fault} retry={file.refetch} />;
  if (!isNew && file.data === undefined) return <Skeleton />;
  return <Editor {...props} stored={file.data ?? ""} />;
}

function Editor({ pack, path, isNew, version, canChange, stored }: Props & { stored: string }): ReactNode {
  const client = useQueryClient();
  const navigate = useNavigate();
  const kept = useKeptText(`file ${pack}/${path}`, stored);
  const [isComparing, setComparing] = useState(false);
  const [isDeleting, setDeleting] = useState(false);
  const reload = (): Promise<void> => {
    kept.forget();
    return reloadPack(client, pack);
  };
  const saving = useMutation({
    mutationFn: (base: string | null) => changeFiles(pack, { files: { [path]: kept.text } }, base),
    onSuccess: async () => {
      client.setQueryData(fileQuery(pack, path).queryKey, kept.text);
      await reload();
    },
  });
  const deleting = useMutation({
    mutationFn: () => changeFiles(pack, { files: { [path]: null } }, version),
    onSuccess: async () => {
      await navigate({ to: "/packs/$ref", params: { ref: pack }, search: { show: "files" } });
      await reload();
    },
  });
  const canSave = canChange && (isNew || kept.isChanged) && !saving.isPending;
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (canSave) saving.mutate(version);
  };
  return (
    <section aria-label={path} className="file">
      <h2>
        {path}
        {isNew && <small>new</small>}
      </h2>
      <textarea
        className="input"
        aria-label={`Contents of ${path}`}
        value={kept.text}
        readOnly={!canChange}
        spellCheck={false}
        onChange={event => kept.set(event.target.value)}
        onKeyDown={onKeyDown}
      />
      {saving.error && !isOvertaken(saving.error) && <p role="alert">{saving.error.message}</p>}
      {saving.data?.map(problem => (
        <p key={problem} role="alert">
          {problem}
        </p>
      ))}
      {canChange && (
        <div className="buttons">
          <button
            type="button"
            className="button primary"
            title="Ctrl-S"
            disabled={!canSave}
            onClick={() => saving.mutate(version)}
          >
            Save
          </button>
          {kept.isChanged && (
            <>
              <button
                type="button"
                className="button"
                aria-pressed={isComparing}
                onClick={() => setComparing(!isComparing)}
              >
                Show changes
              </button>
              <button type="button" className="button" onClick={kept.forget}>
                Discard changes
              </button>
            </>
          )}
          {saving.isSuccess && !kept.isChanged && <span role="status">Saved. Deploying to all nodes.</span>}
          {!isNew && (
            <button type="button" className="button danger end" onClick={() => setDeleting(true)}>
              Delete file
            </button>
          )}
        </div>
      )}
      {isComparing && kept.isChanged && <DiffView before={stored} after={kept.text} />}
      {isOvertaken(saving.error) && (
        <Conflict
          // Files have one version together: somebody else may have changed this one or another.
          read={async signal => {
            const tree = await getTree(pack, signal);
            const exists = tree?.files.some(file => file.path === path);
            return { version: tree?.version ?? null, text: exists ? await readFile(pack, path, signal) : "" };
          }}
          mine={kept.text}
          onKeepMine={saving.mutate}
          onTakeTheirs={() => {
            saving.reset();
            void reload();
          }}
        />
      )}
      {isDeleting && (
        <Confirm
          title={`Delete ${path}?`}
          action="Delete"
          isPending={deleting.isPending}
          error={deleting.error}
          onConfirm={deleting.mutate}
          onClose={() => setDeleting(false)}
        >
          <p>Resources that it defines, such as actions, are removed too.</p>
        </Confirm>
      )}
    </section>
  );
}
