import { useSyncExternalStore } from "react";
import { preference } from "../preference.ts";

/** Refs of the actions that the user has marked, divided by blanks. */
const setting = preference("favourites", "", () => true);

const refsOf = (text: string): string[] => text.split(" ").filter(Boolean);

export function useFavourites(): string[] {
  return refsOf(useSyncExternalStore(setting.subscribe, setting.get));
}

/** Marks an action, or takes the mark away. */
export function toggleFavourite(ref: string): void {
  const refs = refsOf(setting.get());
  const others = refs.filter(other => other !== ref);
  setting.set((others.length < refs.length ? others : [...refs, ref]).join(" "));
}
