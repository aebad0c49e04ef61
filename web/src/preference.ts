/** A setting of the user. The browser keeps it, too, for the time before somebody signs in. Nothing secret is kept. */
export interface Preference {
  get: () => string;
  set: (value: string) => void;
  subscribe: (listener: () => void) => () => void;
}

/** All settings by name, each with what takes a value from elsewhere. */
const known = new Map<string, (value: string) => void>();
let onChange: ((name: string, value: string) => void) | undefined;

/** Calls `listener` for everything that the user chooses in this page, until the returned function is called. */
export function onPreferenceChange(listener: (name: string, value: string) => void): () => void {
  onChange = listener;
  return () => {
    onChange = undefined;
  };
}

/** Takes over settings that were chosen in other browsers. */
export function takePreferences(values: Record<string, string>): void {
  for (const [name, value] of Object.entries(values)) known.get(name)?.(value);
}

/** Returns a setting that lasts; an invalid value in the browser's storage counts as the default. */
export function preference(name: string, fallback: string, isValid: (value: string) => boolean): Preference {
  const key = `squall.${name}`;
  const listeners = new Set<() => void>();
  const read = (): string => {
    try {
      const stored = localStorage.getItem(key);
      return stored !== null && isValid(stored) ? stored : fallback;
    } catch {
      // The browser may forbid storage.
      return fallback;
    }
  };
  let value = read();
  const take = (next: string): void => {
    value = next;
    try {
      localStorage.setItem(key, next);
    } catch {
      // The setting lasts until the page is closed.
    }
    for (const listener of listeners) listener();
  };
  known.set(name, next => {
    if (next !== value && isValid(next)) take(next);
  });
  return {
    get: () => value,
    set: next => {
      take(next);
      onChange?.(name, next);
    },
    subscribe: listener => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}
