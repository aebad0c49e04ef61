import { parseJson, toJson } from "./json.ts";
import { ApiError, request, send } from "./request.ts";

/** A saved list of executions. */
export interface View {
  name: string;
  /** The conditions in the list's address. */
  search: Record<string, string>;
}

/** What a user has chosen, the same in every browser. */
export interface Settings {
  views: View[];
  preferences: Record<string, string>;
}

/** The settings are one key in the user's part of the datastore. */
const NAME = "squall.ui";
const SCOPE = "user";
const MAX_ATTEMPTS = 3;

interface Stored {
  settings: Settings;
  /** `null` if nothing is stored yet. */
  version: string | null;
}

function parse(text: string): Settings {
  try {
    const { views, preferences } = parseJson(text) as Partial<Settings>;
    return { views: Array.isArray(views) ? views : [], preferences: preferences ?? {} };
  } catch {
    // Somebody has written something else under this key.
    return { views: [], preferences: {} };
  }
}

async function read(): Promise<Stored> {
  try {
    const { body, headers } = await send("GET /api/v1/keys/{name}", {
      path: { name: NAME },
      query: { scope: SCOPE },
    });
    return { settings: parse(body.value), version: headers.get("ETag") };
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return { settings: parse("{}"), version: null };
    throw error;
  }
}

export async function readSettings(signal?: AbortSignal): Promise<Settings> {
  // A list, because the key's own path answers 404 until something is saved, which browsers log as an error.
  const keys = await request("GET /api/v1/keys", { query: { scope: SCOPE, prefix: NAME }, signal });
  return parse(keys.find(key => key.name === NAME)?.value ?? "{}");
}

/** Changes the settings and returns the new ones. What another tab has changed meanwhile stays. */
export async function changeSettings(change: (old: Settings) => Settings): Promise<Settings> {
  for (let attempt = 1; ; attempt++) {
    const { settings, version } = await read();
    const changed = change(settings);
    const headers: Record<string, string> = version ? { "If-Match": version } : { "If-None-Match": "*" };
    try {
      await request("PUT /api/v1/keys/{name}", {
        path: { name: NAME },
        body: { name: NAME, value: toJson(changed), scope: SCOPE },
        headers,
      });
      return changed;
    } catch (error) {
      const isOvertaken = error instanceof ApiError && error.status === 412;
      if (!isOvertaken || attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
