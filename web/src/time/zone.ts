import { useSyncExternalStore } from "react";
import { preference } from "../preference.ts";

const BROWSER_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone || "UTC";

/** The zone in which the whole page shows its times. */
export const zonePreference = preference("zone", BROWSER_ZONE, isZone);

export function isZone(name: string): boolean {
  try {
    new Intl.DateTimeFormat("en", { timeZone: name });
    return true;
  } catch {
    return false;
  }
}

export function useZone(): string {
  return useSyncExternalStore(zonePreference.subscribe, zonePreference.get);
}

/** Zones to choose from, the browser's and UTC first. */
export function zones(): string[] {
  return [...new Set([BROWSER_ZONE, "UTC", ...Intl.supportedValuesOf("timeZone")])];
}
