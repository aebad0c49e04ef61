import type { RunnableAction } from "../api/generated.ts";

type Findable = Pick<RunnableAction, "ref" | "name" | "title" | "description"> & { runner_type?: string };

/** Returns the actions that have all the words in name, title, runner or description, those with them in their names first. */
export function findActions<T extends Findable>(actions: T[], text: string): T[] {
  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return actions;
  const ranked = actions.flatMap(action => {
    const ref = `${action.ref} ${action.title ?? ""}`.toLowerCase();
    const all = `${ref} ${action.runner_type ?? ""} ${action.description?.toLowerCase() ?? ""}`;
    if (!words.every(word => all.includes(word))) return [];
    const inName = words.every(word => ref.includes(word));
    const begins = action.name.toLowerCase().startsWith(words[0] ?? "");
    return [{ action, rank: (begins ? 0 : 1) + (inName ? 0 : 2) }];
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(found => found.action);
}
