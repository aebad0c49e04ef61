/** A route as its form has it. Its credential is a secret setting of its pack. */

import type { Route } from "../../api/notifications.ts";
import { changeConfig, getConfig, getConfigSchema, readFile } from "../../api/packs.ts";
import { isFields } from "../../api/values.ts";
import { reportWarnings } from "../../api/warnings.ts";
import type { PendingFile } from "../../definitions/FileToCommit.tsx";
import { type Destination, writeDefinition } from "../../definitions/storage.ts";
import { loadYaml } from "../../ui/yaml.ts";

export interface RouteSettings {
  name: string;
  /** `mail`, or the format of a webhook. */
  kind: string;
  server: string;
  username: string;
  from: string;
  to: string;
  isForPack: boolean;
}

const EVENTS = ["failed", "recovered", "late", "approval"] as const;
const PAGERDUTY = "https://events.pagerduty.com/v2/enqueue";

const packOf = (action: string): string => action.slice(0, action.indexOf("."));

export function settingsOf(route: Route | undefined, name: string): RouteSettings {
  const { url = "", username, from = "", to = [] } = route?.mail ?? {};
  return {
    name: route?.name ?? name,
    kind: route?.webhook?.format ?? "mail",
    server: url,
    username: username ?? "",
    from,
    to: to.join(", "),
    isForPack: true,
  };
}

export const settingOf = (route: string): string => `route_${route.replaceAll("-", "_")}`;

function receiverOf(
  { kind, server, username, from, to }: RouteSettings,
  secret: unknown,
  old: Record<string, unknown>,
): Record<string, unknown> {
  if (kind === "pagerduty")
    return { url: PAGERDUTY, ...old, format: kind, routing_key: secret ?? old.routing_key };
  if (kind !== "mail") return { ...old, url: secret ?? old.url, format: kind };
  return {
    ...old,
    url: /:\/\/|\{/.test(server)
      ? server
      : `${server.endsWith(":465") ? "smtps" : "smtp"}://${server.trim()}`,
    username: username || undefined,
    password: username ? (secret ?? old.password) : undefined,
    from,
    to: to
      .split(/[,;]/)
      .map(address => address.trim())
      .filter(Boolean),
  };
}

/** Creates a route for an action, or changes the receiver of an existing one. An empty secret keeps its value. */
export async function saveRoute(
  settings: RouteSettings,
  secret: string,
  destination: Destination,
  newFor: string | null,
): Promise<PendingFile | null> {
  const { pack, path } = destination;
  const setting = settingOf(settings.name);
  const field = settings.kind === "mail" ? "mail" : "webhook";
  const file = newFor ? null : (await loadYaml()).read(await readFile(pack, path));
  const old = isFields(file) && isFields(file[field]) ? file[field] : {};
  const receiver = receiverOf(
    settings,
    secret || newFor ? `{{ config_context.${setting} }}` : undefined,
    old,
  );
  const isOwn = newFor !== null && packOf(newFor) === pack;
  const scope = newFor && {
    name: settings.name,
    events: EVENTS,
    packs: isOwn ? undefined : [packOf(newFor)],
    actions: settings.isForPack && isOwn ? undefined : [newFor],
  };
  if (secret && destination.storage === "file") {
    const declaration = {
      [setting]: { type: "string", secret: true, description: `Credential of the route ${settings.name}.` },
    };
    await writeDefinition(
      { ...destination, path: "config.schema.yaml" },
      declaration,
      !(await getConfigSchema(pack)),
    );
    const { values, version } = await getConfig(pack);
    reportWarnings(await changeConfig(pack, { ...values, [setting]: secret }, version));
  }
  return writeDefinition(destination, { ...scope, [field]: receiver }, newFor !== null);
}
