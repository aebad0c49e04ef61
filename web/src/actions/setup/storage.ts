/** Where the definition of a rule or policy is kept, and how it gets there. */
import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { changeFiles, getTree, readFile } from "../../api/packs.ts";
import { ApiError } from "../../api/request.ts";
import type { PendingFile } from "../../packs/FileToCommit.tsx";
import { revisionsQuery } from "../../packs/queries.ts";
import { READ_ONLY_PACK } from "../../packs/state.ts";
import { withValues } from "../../packs/withValues.ts";
import { usePermissions } from "../../permissions.ts";
import { loadYaml } from "../../ui/yaml.ts";

/** A file that Squall writes, a file that the user commits, or only the database. */
export type Storage = "file" | "git" | "database";

export interface Place {
  pack: string;
  /** Empty for an existing resource that has no file. */
  path: string;
}

export interface Destination extends Place {
  /** `undefined` until it is known. */
  storage: Storage | undefined;
  error: Error | null;
}

export function useDestination({ pack, path }: Place): Destination {
  const allowed = usePermissions(
    ["pack_view", "pack_install"].map(permission => ({ permission, uid: `pack:${pack}` })),
  );
  const [canView = false, canWrite = false] = allowed ?? [];
  const hasFile = canView && path !== "" && pack !== READ_ONLY_PACK;
  const { data, error } = useQuery({ ...revisionsQuery(pack), enabled: hasFile });
  if (!allowed || (hasFile && !data)) return { pack, path, storage: undefined, error };
  const isFromGit = hasFile && data?.some(revision => !revision.replaced_at && revision.commit);
  return { pack, path, storage: isFromGit ? "git" : hasFile && canWrite ? "file" : "database", error: null };
}

/** The name of a new rule or policy, or its file, is in use. */
export class NameTakenError extends Error {}

const MAX_ATTEMPTS = 3;

/**
 * Creates a metadata file with these values, or sets them in an existing one and keeps its comments. For a pack from git,
 * it changes nothing and returns the file.
 */
export async function writeDefinition(
  { pack, path, storage }: Destination,
  values: Record<string, unknown>,
  isNew: boolean,
): Promise<PendingFile | null> {
  for (let attempt = 1; ; attempt++) {
    const tree = await getTree(pack);
    if (isNew && tree?.files.some(file => file.path === path)) {
      throw new NameTakenError(`The pack ${pack} already has the file ${path}.`);
    }
    const text = isNew ? (await loadYaml()).write(values) : withValues(await readFile(pack, path), values);
    if (storage === "git") return { pack, path, text };
    try {
      const skipped = await changeFiles(pack, { files: { [path]: text } }, tree?.version ?? null);
      const problem = skipped.find(problem => problem.includes(path));
      if (problem) throw new Error(problem);
      return null;
    } catch (error) {
      // The version covers all files of the pack, so the other change is usually unrelated.
      if (!(error instanceof ApiError && error.status === 412) || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}

/** Returns a function that throws once for each version that differs from the one that the form began with. */
export function useVersionCheck(initial: string | null): (current: string | null) => void {
  const known = useRef(initial);
  return current => {
    if (current === known.current) return;
    known.current = current;
    throw new Error(
      "Someone else changed this while you were editing it. Save again to replace their change.",
    );
  };
}
