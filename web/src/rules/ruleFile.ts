/** A rule as its file has it, without the values of its secrets. */
import { readFile } from "../api/packs.ts";
import { namedParameters } from "../api/raw.ts";
import { ApiError } from "../api/request.ts";
import type { Rule } from "../api/rules.ts";
import { isFields } from "../api/values.ts";
import { isReference, SecretKeys } from "../definitions/secrets.ts";
import type { Destination } from "../definitions/storage.ts";
import { hasSecrets } from "../ui/commands.ts";
import { loadYaml } from "../ui/yaml.ts";
import { valuesInFile, writtenPart } from "./draft.ts";

type Parameters = Record<string, unknown>;

/** `stored` is the rule as the API shows it, whose masks say which of the sent parameters are secret. */
export async function fileValues(sent: Rule, stored: Rule, destination: Destination): Promise<Parameters> {
  const parameters = { ...namedParameters(sent.action.parameters) };
  if (typeof stored.action.parameters === "string" || hasSecrets(stored.trigger.parameters ?? {}))
    throw new Error("It has secrets. Edit the file directly.");
  const keys = new SecretKeys(sent.pack, sent.name);
  for (const [name, shown] of Object.entries(namedParameters(stored.action.parameters))) {
    const value = parameters[name];
    if (!hasSecrets({ shown }) || hasSecrets({ value })) continue;
    if (typeof value !== "string") throw new Error(`A part of ${name} is secret. Edit the file directly.`);
    if (!isReference(value)) parameters[name] = await keys.store(name, value);
  }
  if (hasSecrets(parameters)) Object.assign(parameters, await unmasked(parameters, destination));
  const { pack, ...written } = writtenPart(sent);
  return { ...written, ...valuesInFile({ ...sent, action: { ...sent.action, parameters } }) };
}

/** Returns what the rule's file has for the parameters that the API has masked. */
export async function unmasked(parameters: Parameters, { pack, path }: Destination): Promise<Parameters> {
  const file = (await loadYaml()).read(await readFile(pack, path));
  const written =
    isFields(file) && isFields(file.action) && isFields(file.action.parameters) ? file.action.parameters : {};
  const masked = Object.keys(parameters).filter(name => hasSecrets({ value: parameters[name] }));
  const missing = masked.find(name => !(name in written));
  if (missing)
    throw new ApiError(400, `Enter ${missing} again: the rule's file doesn't have it.`, null, null, missing);
  return Object.fromEntries(masked.map(name => [name, written[name]]));
}
