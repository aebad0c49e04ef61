/** Where the definition of a rule or policy is kept, and how it gets there. */

import { useQuery } from "@tanstack/react-query";
import { useRef } from "react";
import { changeFiles, getTree, listRevisions, readFile } from "../api/packs.ts";
import { checkPermissions } from "../api/permissions.ts";
import { ApiError } from "../api/request.ts";
import { reportWarnings } from "../api/warnings.ts";
import { READ_ONLY_PACK } from "../catalog/packState.ts";
import { loadYaml } from "../ui/yaml.ts";
import type { PendingFile } from "./FileToCommit.tsx";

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

export async function storageOf(pack: string): Promise<Storage> {
  const [canView, canWrite] = await checkPermissions(
    ["pack_view", "pack_install"].map(permission => ({ permission, uid: `pack:${pack}` })),
  );
  if (!canView || pack === READ_ONLY_PACK) return "database";
  if ((await listRevisions(pack)).some(revision => !revision.replaced_at && revision.commit)) return "git";
  return canWrite ? "file" : "database";
}

export async function destinationOf(place: Place): Promise<Destination> {
  return { ...place, storage: place.path ? await storageOf(place.pack) : "database", error: null };
}

export function useDestination({ pack, path }: Place): Destination {
  const { data, error } = useQuery({
    queryKey: ["pack storage", pack],
    queryFn: () => storageOf(pack),
    enabled: path !== "",
  });
  return { pack, path, storage: path ? data : "database", error };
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
    const { withValues } = await import("./withValues.ts");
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

/** Returns the place of a rule or policy. A new one gets a file in `folder`. */
export function placeOf(
  folder: string,
  { pack, name }: { pack: string; name: string },
  stored?: { pack: string; metadata_file?: string | null },
): Place {
  if (!stored) return { pack, path: `${folder}/${name.replace(/[^\w-]/g, "_") || "NAME"}.yaml` };
  return { pack, path: (stored.pack === pack && stored.metadata_file) || "" };
}

/** Writes a definition that the API has checked and stored to its file. It is in effect either way, so a failure is a warning. */
export async function keepInPack(
  destination: Destination,
  values: () => Promise<Record<string, unknown>>,
  isNew: boolean,
): Promise<void> {
  const { pack, path, storage } = destination;
  if (storage === "git")
    reportWarnings([
      `The pack ${pack} comes from git. To keep this change, also make it in ${path} of its repository.`,
    ]);
  if (storage !== "file") return;
  try {
    await writeDefinition(destination, await values(), isNew);
  } catch (error) {
    reportWarnings([
      `The change is in effect, but isn't in ${path}: ${error instanceof Error ? error.message : error}`,
    ]);
  }
}
