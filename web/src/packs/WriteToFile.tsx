import { useMutation, useQueryClient } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { changeFiles, getTree, readFile } from "../api/packs.ts";
import { useCanForPack } from "../permissions.ts";
import { hasSecrets } from "../ui/commands.ts";
import { reloadPack } from "./queries.ts";
import { READ_ONLY_PACK } from "./state.ts";

interface Props {
  pack: string;
  /** Path of the metadata file in the pack. */
  file: string;
  /** What the file is to say, as it is stored. */
  values: Record<string, unknown>;
  /** Something on the page isn't stored yet. */
  isChanged: boolean;
  onWritten?: () => Promise<void>;
}

/** Says that a file of the pack defines what is on the page, and writes to it what was changed here. */
export function WriteToFile({ pack, file, values, isChanged, onWritten }: Props): ReactNode {
  const client = useQueryClient();
  const canWrite = useCanForPack("pack_install", pack) === true && pack !== READ_ONLY_PACK;
  const writing = useMutation({
    mutationFn: async () => {
      // The page has only masks of secrets, and the registration of the file would replace the real ones.
      if (hasSecrets(values))
        throw new Error("Masked secrets can't be written to the file. Edit the file directly.");
      const [tree, text, { withValues }] = await Promise.all([
        getTree(pack),
        readFile(pack, file),
        import("./withValues.ts"),
      ]);
      const changed = withValues(text, values);
      return changed === text ? [] : changeFiles(pack, { files: { [file]: changed } }, tree?.version ?? null);
    },
    onSuccess: async () => {
      await reloadPack(client, pack);
      await onWritten?.();
    },
  });
  const [problem] = writing.data ?? [];
  return (
    <p className="quiet-text">
      Defined in <code>{file}</code>. Registering the pack again overwrites changes that aren't in that file.{" "}
      {canWrite && (
        <button
          type="button"
          className="button"
          disabled={isChanged || writing.isPending}
          title={isChanged ? "Save your changes first" : undefined}
          onClick={() => writing.mutate()}
        >
          Update pack file
        </button>
      )}{" "}
      {writing.isSuccess && !isChanged && !problem && <span role="status">The pack file is up to date.</span>}
      {(writing.error || problem) && <span role="alert">{writing.error?.message ?? problem}</span>}
    </p>
  );
}
