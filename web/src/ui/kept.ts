/** What somebody has typed and not saved: it survives a reload, and lasts until the tab is closed. Not for secrets. */
import { parseJson, toJson } from "../api/json.ts";

const keyOf = (name: string): string => `squall.${name}`;

/** Returns what is kept under a name; `null` if there is nothing. */
export function readKept(name: string): unknown {
  try {
    return parseJson(sessionStorage.getItem(keyOf(name)) ?? "null");
  } catch {
    // The browser may forbid storage, or somebody has changed what is in it.
    return null;
  }
}

/** Keeps a value under a name; `null` forgets it. */
export function keep(name: string, value: unknown): void {
  try {
    if (value === null) sessionStorage.removeItem(keyOf(name));
    else sessionStorage.setItem(keyOf(name), toJson(value));
  } catch {
    // The browser may forbid storage, or have no more space: the value lasts as long as the page.
  }
}

/** Forgets everything, so that the next user doesn't see it. */
export function forgetKept(): void {
  try {
    for (const key of Object.keys(sessionStorage)) {
      if (key.startsWith(keyOf(""))) sessionStorage.removeItem(key);
    }
  } catch {
    // Where the browser forbids storage, nothing is kept.
  }
}
