import { useSyncExternalStore } from "react";
import { type Preference, preference } from "../preference.ts";

/** A setting that is on or off. */
export interface Switch {
  get: () => boolean;
  set: (isOn: boolean) => void;
  subscribe: Preference["subscribe"];
}

export function switchPreference(name: string, fallback: boolean): Switch {
  const text = (isOn: boolean): string => (isOn ? "on" : "off");
  const stored = preference(name, text(fallback), value => value === "on" || value === "off");
  return {
    get: () => stored.get() === "on",
    set: isOn => stored.set(text(isOn)),
    subscribe: stored.subscribe,
  };
}

/** Returns the setting, and renders again when it changes. */
export function useSwitch(state: Switch): boolean {
  return useSyncExternalStore(state.subscribe, state.get);
}
