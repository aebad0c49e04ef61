import { queryOptions, useMutation, useQuery, useQueryClient } from "@tanstack/react-query";
import { useEffect, useRef } from "react";
import { changeSettings, readSettings, type Settings } from "../api/settings.ts";
import { onPreferenceChange, takePreferences } from "../preference.ts";

const settingsQuery = queryOptions({
  queryKey: ["settings"],
  queryFn: ({ signal }) => readSettings(signal),
  staleTime: Number.POSITIVE_INFINITY,
});

/** Returns the user's settings; `undefined` until they are known. */
export function useSettings(): Settings | undefined {
  return useQuery(settingsQuery).data;
}

/** Returns the mutation that changes the user's settings. */
export function useSettingsChange() {
  const client = useQueryClient();
  return useMutation({
    mutationFn: changeSettings,
    // Changes are saved one after another, so that the latest one lasts.
    scope: { id: "settings" },
    onSuccess: settings => client.setQueryData(settingsQuery.queryKey, settings),
  });
}

/** Choices within this time are saved together, in milliseconds: a slider changes its setting with each step. */
const SAVE_DELAY = 1000;

/** Takes over what the user has chosen in other browsers, and keeps what is chosen in this one. */
export function usePreferenceSync(): void {
  const preferences = useSettings()?.preferences;
  const { mutate } = useSettingsChange();
  // These choices are newer than any answer of the node.
  const unsaved = useRef(new Map<string, string>()).current;
  useEffect(() => {
    if (preferences) takePreferences({ ...preferences, ...Object.fromEntries(unsaved) });
  }, [preferences, unsaved]);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    const save = (): void => {
      const preferences = Object.fromEntries(unsaved);
      timer = undefined;
      mutate(old => ({ ...old, preferences: { ...old.preferences, ...preferences } }), {
        onSuccess: () => {
          for (const [name, value] of unsaved) if (preferences[name] === value) unsaved.delete(name);
        },
      });
    };
    const stop = onPreferenceChange((name, value) => {
      unsaved.set(name, value);
      timer ??= setTimeout(save, SAVE_DELAY);
    });
    return () => {
      stop();
      if (timer === undefined) return;
      clearTimeout(timer);
      save();
    };
  }, [mutate, unsaved]);
}
