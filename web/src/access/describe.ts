import type { Grant } from "../api/access.ts";

/** Kinds of resources, by their names in permissions. */
export const KINDS = {
  action: "actions",
  action_alias: "chat commands",
  api_key: "API keys",
  audit: "the audit log",
  execution: "executions",
  inquiry: "inquiries",
  key_value_pair: "datastore keys",
  pack: "packs",
  policy: "policies",
  policy_type: "policy types",
  pool: "pools",
  host: "hosts",
  rule: "rules",
  rule_enforcement: "rule enforcements",
  runner_type: "runners",
  sensor_type: "sensors",
  stream: "the event stream",
  timer: "timers",
  trace: "traces",
  trigger: "events",
  webhook: "webhooks",
} as const;

export type ResourceKind = keyof typeof KINDS;

/** What can be done, by the ends of permissions. Others are shown as they are. */
const VERBS: Record<string, string> = {
  all: "manage",
  config: "configure",
  execute: "run",
  override_window: "override the windows of",
  help: "view help for",
  match: "use",
  modify: "modify",
  rerun: "re-run",
  respond: "respond to",
  search: "search for",
  send: "send to",
  uninstall: "remove",
  views_filters_list: "filter",
  views_index_health: "check the index of",
};

function kindOf(permission: string): ResourceKind | undefined {
  const fitting = (Object.keys(KINDS) as ResourceKind[]).filter(kind => permission.startsWith(`${kind}_`));
  return fitting.sort((a, b) => b.length - a.length)[0];
}

function listText(words: string[]): string {
  return words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
}

/** Returns what a grant allows: `run and view actions` are two verbs, `view actions and rules` is one. */
export function describePermissions({ permission_types }: Grant): string {
  const kinds = new Map<string, string[]>();
  for (const permission of permission_types) {
    const kind = kindOf(permission);
    const end = kind ? permission.slice(kind.length + 1) : permission;
    const verb = VERBS[end] ?? end.replaceAll("_", " ");
    kinds.set(verb, [...(kinds.get(verb) ?? []), ...(kind ? [KINDS[kind]] : [])]);
  }
  return [...kinds].map(([verb, names]) => `${verb} ${listText(names)}`.trim()).join("; ");
}

/** Kinds whose single resources have another name than in uids. */
const SINGULAR: Record<string, string> = {
  action_alias: "chat command",
  key_value_pair: "key",
  sensor_type: "sensor",
};

/** Returns the resource that a grant is about: `pack acme`, `action core.local`; `null` for global permissions. */
export function describeResource({ resource_uid }: Grant): string | null {
  if (!resource_uid) return null;
  const [kind = "", ...name] = resource_uid.split(":");
  const shown = SINGULAR[kind] ?? kind.replaceAll("_", " ");
  return `${shown} ${name.join(".").replace(/^st2kv\.system\./, "")}`;
}

/** Returns the uid of a resource that somebody has named. */
export function uidFor(kind: ResourceKind, name: string): string {
  if (kind === "key_value_pair") return `key_value_pair:st2kv.system:${name}`;
  const isInPack = ["action", "action_alias", "policy", "rule", "sensor_type"].includes(kind);
  return `${kind}:${isInPack ? name.replace(".", ":") : name}`;
}
