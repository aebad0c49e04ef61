import { useMutation, useQueryClient } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { changeFiles } from "../api/packs.ts";
import { reloadPack } from "../catalog/packs.ts";
import { Confirm } from "../ui/Confirm.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { type Place, useDestination } from "./storage.ts";

interface Props extends Place {
  title: string;
  /** The consequences, in a sentence or two. */
  children: string;
  deleteFromDatabase: () => Promise<void>;
  onRemoved: () => void | Promise<void>;
  onClose: () => void;
}

/** Removes a rule or policy together with its file, so that the next registration doesn't restore it. */
export function RemoveDialog(props: Props): ReactNode {
  const { title, onClose } = props;
  const client = useQueryClient();
  const { pack, path, storage, error } = useDestination(props);
  const removing = useMutation({
    mutationFn: async () => {
      await (storage === "file"
        ? changeFiles(pack, { files: { [path]: null } }, null)
        : props.deleteFromDatabase());
      await props.onRemoved();
      await reloadPack(client, pack);
    },
  });
  if (storage === "git") {
    return (
      <Dialog title={title} onClose={onClose}>
        <p>
          The pack {pack} comes from git. Delete <code>{path}</code> in its repository, and deploy the pack.
        </p>
        <footer>
          <button type="button" className="button" onClick={onClose}>
            Close
          </button>
        </footer>
      </Dialog>
    );
  }
  return (
    <Confirm
      title={title}
      action="Remove"
      isPending={removing.isPending || !storage}
      error={error ?? removing.error}
      onConfirm={removing.mutate}
      onClose={onClose}
    >
      <p>{props.children}</p>
      {storage === "file" && <p>{`This deletes ${path} from the pack ${pack}.`}</p>}
      {storage === "database" && path && (
        <p>{`You can't delete ${path}, so registering the pack again undoes this.`}</p>
      )}
    </Confirm>
  );
}
