import { useEffect, useRef, useSyncExternalStore } from "react";
import { preference } from "../preference.ts";

/** A key of the page, with what it does in words. */
export interface Key {
  /** As `KeyboardEvent.key` names it. Two keys, one after the other, are divided by a space. */
  key: string;
  does: string;
  run: (event: KeyboardEvent) => void;
}

/** People who dictate trigger single letters by accident, so these can be switched off. */
export const lettersPreference = preference("letters", "on", value => value === "on" || value === "off");

const groups = new Map<symbol, () => Key[]>();
/** Time within which the second of two keys has to follow. */
const SEQUENCE_TIMEOUT = 1000;
let first = { key: "", at: 0 };

function isTyping(target: EventTarget | null): boolean {
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || ["INPUT", "TEXTAREA", "SELECT"].includes(target.tagName))
  );
}

/** From the field that searches a list, the arrow leads to what was found. */
function leavesSearch({ key, target }: KeyboardEvent): boolean {
  return key === "ArrowDown" && target instanceof HTMLElement && target.closest(".search-box") !== null;
}

function onKeyDown(event: KeyboardEvent): void {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
  // The editor of workflows is in a shadow tree, of which the event's target tells only the host.
  if (isTyping(event.composedPath()[0] ?? null) && !leavesSearch(event)) return;
  if (document.querySelector("dialog[open], :popover-open")) return;
  if (event.key.length === 1 && lettersPreference.get() === "off") return;
  const sequence = event.timeStamp - first.at < SEQUENCE_TIMEOUT ? `${first.key} ${event.key}` : event.key;
  const known = allKeys();
  const found = known.find(key => key.key === sequence) ?? known.find(key => key.key === event.key);
  first = { key: event.key, at: event.timeStamp };
  if (!found) return;
  event.preventDefault();
  found.run(event);
}

/** Returns the keys that work now, those of the page before those of the frame. */
export function allKeys(): Key[] {
  return [...groups.values()].reverse().flatMap(group => group());
}

/** Makes keys work while the component is shown. */
export function useKeys(keys: Key[]): void {
  const latest = useRef(keys);
  useEffect(() => {
    latest.current = keys;
  });
  useEffect(() => {
    const group = Symbol("keys");
    if (groups.size === 0) document.addEventListener("keydown", onKeyDown);
    groups.set(group, () => latest.current);
    return () => {
      groups.delete(group);
      if (groups.size === 0) document.removeEventListener("keydown", onKeyDown);
    };
  }, []);
}

export function useLetters(): string {
  return useSyncExternalStore(lettersPreference.subscribe, lettersPreference.get);
}
