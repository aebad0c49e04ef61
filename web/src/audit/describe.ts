import type { AuditEntry } from "../api/audit.ts";

/** Requests that have a word of their own, by method and route. */
const WORDS: Record<string, string> = {
  "DELETE /cluster/members/{name}": "removed node",
  "DELETE /executions/bulk/{id}": "stopped bulk operation",
  "DELETE /executions/{id}": "canceled",
  "DELETE /session": "signed out",
  "DELETE /users/{name}/sessions/{id}": "revoked a session of",
  "DELETE /users/{name}/tokens": "revoked all sessions of",
  "PUT /cluster/members/{name}/cordon": "cordoned node",
  "DELETE /cluster/members/{name}/cordon": "uncordoned node",
  "POST /cluster/transfer": "transferred cluster leadership",
  "POST /executions": "ran",
  "POST /executions/bulk": "started bulk operation",
  "DELETE /executions/{id}/locks": "released the hosts of",
  "DELETE /hosts/{name}/lock": "released the lock of host",
  "POST /executions/{id}/override_window": "released",
  "POST /executions/{id}/re_run": "re-ran",
  "POST /packs/install": "installed packs",
  "POST /packs/register": "registered packs",
  "POST /packs/uninstall": "removed packs",
  "POST /routes/{ref}/test": "tested route",
  "POST /purge": "purged history",
  "POST /sensortypes/{ref}/restart": "restarted",
  "POST /triggerinstances": "sent a test event",
  "POST /triggerinstances/{id}/re_emit": "replayed event",
  "POST /webhooks/{hook...}": "called webhook",
  "POST /workflows/try": "ran a draft of",
  "PUT /configs/{pack}": "configured",
  "POST /inquiries/{id}/approve": "approved",
  "POST /inquiries/{id}/reject": "rejected",
  "PUT /inquiries/{id}": "responded to",
  "PUT /rbac/definitions": "updated role definitions",
};

/** Kinds of resources for which people have another word than the server. */
const KINDS: Record<string, string> = {
  action_alias: "chat command",
  api_key: "API key",
  key_value_pair: "key",
  sensor_type: "sensor",
};

const METHODS: Record<string, string> = { DELETE: "deleted", GET: "read", POST: "created", PUT: "updated" };

/** Returns what somebody did, as a part of a sentence: `changed the rule`, `ran`. */
export function describeEntry({ event, method, route, resource_type }: AuditEntry): string {
  if (event === "sign_in") return "signed in";
  const word = WORDS[`${method} ${route}`];
  if (word) return word;
  const what = event === "read" && method === "GET" ? "read" : (METHODS[method] ?? method);
  return `${what} ${KINDS[resource_type] ?? resource_type.replaceAll("_", " ")}`;
}

/** Where an entry leads. */
export type Target =
  | { to: "/actions/$ref" | "/rules/$ref" | "/policies/$ref" | "/sensors/$ref" | "/packs/$ref"; ref: string }
  | { to: "/executions/$id" | "/executions/bulk/$id"; id: string }
  | { to: "/access/users/$name"; name: string }
  | { to: "/datastore"; key: string };

const PAGES = {
  action: "/actions/$ref",
  pack: "/packs/$ref",
  policy: "/policies/$ref",
  rule: "/rules/$ref",
  sensor_type: "/sensors/$ref",
} as const;

/** Returns the page of what an entry is about; `null` if it has none. */
export function targetOf({ route, resource_type, resource }: AuditEntry): Target | null {
  if (resource === null || route.startsWith("/routes/")) return null;
  const isId = /^[0-9a-f]{24}$/.test(resource);
  if (route.startsWith("/executions/bulk")) return isId ? { to: "/executions/bulk/$id", id: resource } : null;
  if (resource_type === "execution" || resource_type === "inquiry") {
    return isId ? { to: "/executions/$id", id: resource } : null;
  }
  if (resource_type === "key_value_pair") return { to: "/datastore", key: resource };
  if (resource_type === "users") return { to: "/access/users/$name", name: resource };
  const page = isId ? undefined : PAGES[resource_type as keyof typeof PAGES];
  return page ? { to: page, ref: resource } : null;
}
