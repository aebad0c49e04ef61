import { useSyncExternalStore } from "react";
import { preference } from "../preference.ts";
import { ago, moment } from "./format.ts";

/** Ways to write a point in time, with their names. */
export const TIME_STYLES = { ago: "Relative", exact: "Absolute" };

export const timePreference = preference("times", "ago", value => Object.hasOwn(TIME_STYLES, value));

/** Returns the function that writes a point in time as the user wants it. */
export function useTimeStyle(): typeof ago {
  const style = useSyncExternalStore(timePreference.subscribe, timePreference.get);
  return style === "exact" ? moment : ago;
}
