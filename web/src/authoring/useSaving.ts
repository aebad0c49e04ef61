import { keepPreviousData, queryOptions, useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useRef, useState } from "react";
import { ApiError } from "../api/request.ts";
import {
  createScript,
  previewScript,
  type ScriptAction,
  type ScriptPreview,
  updateScript,
} from "../api/scriptActions.ts";
import { reloadPack } from "../catalog/packs.ts";
import { storageOf } from "../definitions/storage.ts";
import { usePermissions } from "../permissions.ts";
import { useSettled } from "../ui/useSettled.ts";
import { actionOf, type Draft } from "./draft.ts";

const previewQuery = (action: ScriptAction) =>
  queryOptions({
    queryKey: ["script preview", action],
    queryFn: () => previewScript(action),
    gcTime: 10_000,
    retry: false,
  });

interface Options {
  draft: Draft;
  isNew: boolean;
  onSaved: (draft: Draft, version: string | null) => void;
}

export interface Attempt {
  /** With `uncommitted`, the pack comes from git, and its next deployment would undo a change. */
  outcome: "saved" | "invalid" | "uncommitted";
  preview: ScriptPreview;
  /** The warnings of a save, beyond those of the preview. */
  warnings?: string[];
}

/** Checks a draft while it is typed, and saves it. Errors show from the first attempt to save. */
export function useSaving({ draft, isNew, onSaved }: Options) {
  const client = useQueryClient();
  const typed = actionOf(useSettled(draft));
  const [canSave] =
    usePermissions([
      {
        permission: isNew ? "action_create" : "action_modify",
        uid: `action:${typed.pack}:${typed.name || "new"}`,
      },
    ]) ?? [];
  const [hasTried, setTried] = useState(false);
  const enabled = canSave === true && (hasTried || typed.script !== "");
  const live = useQuery({ ...previewQuery(typed), enabled, placeholderData: keepPreviousData });
  const saving = useMutation({
    mutationFn: async (sent: { draft: Draft; version: string | null }): Promise<Attempt> => {
      const action = actionOf(sent.draft);
      const preview = await client.fetchQuery({ ...previewQuery(action), staleTime: 0 });
      setTried(preview.errors.length > 0);
      if (preview.errors.length > 0) return { outcome: "invalid", preview };
      if ((await storageOf(action.pack)) === "git") return { outcome: "uncommitted", preview };
      const { version, warnings } = await (isNew ? createScript(action) : updateScript(action, sent.version));
      onSaved(sent.draft, version);
      client.removeQueries({ queryKey: ["entry point", `${action.pack}.${action.name}`] });
      void client.invalidateQueries({ queryKey: ["overview"] });
      await reloadPack(client, action.pack);
      return { outcome: "saved", preview, warnings };
    },
  });
  const isBusy = useRef(false);
  /** Returns `undefined` after a failure, and for the second click of a double click. */
  const save = async (version: string | null): Promise<Attempt | undefined> => {
    if (isBusy.current) return undefined;
    isBusy.current = true;
    const attempt = await saving.mutateAsync({ draft, version }).catch(() => undefined);
    isBusy.current = false;
    return attempt;
  };
  const isCurrent = saving.variables?.draft === draft;
  const attempt = isCurrent ? saving.data : undefined;
  const preview = attempt?.preview ?? live.data;
  const field = isNew ? fieldOf(saving.error) : null;
  const refusal = field && saving.error && isCurrent ? [{ field, message: saving.error.message }] : [];
  return {
    save,
    reset: saving.reset,
    isPending: saving.isPending,
    isUncommitted: attempt?.outcome === "uncommitted",
    files: preview?.files ?? [],
    errors: [...refusal, ...((hasTried && preview?.errors) || [])],
    warnings: preview?.warnings ?? [],
    /** The error, unless it is shown at a field. */
    error: field ? null : saving.error,
  };
}

function fieldOf(error: Error | null): "name" | "pack" | null {
  if (!(error instanceof ApiError)) return null;
  if (error.field === "pack" || error.status === 403) return "pack";
  return error.field === "name" ? "name" : null;
}
