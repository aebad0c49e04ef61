import { toJson } from "../api/json.ts";
import type { KeyInput, KeyValue, Scope } from "../api/keys.ts";
import { loadYaml } from "../ui/yaml.ts";

/** An entry of a file, as `st2 key load` reads it. */
export interface Entry extends KeyInput {
  scope?: Scope;
}

/** Returns keys as a YAML file. Secrets stay encrypted. */
export async function writeKeys(scope: Scope, keys: KeyValue[]): Promise<string> {
  const yaml = await loadYaml();
  const entries = keys.map(({ name, value, secret }): Entry => {
    return { name, value, scope, ...(secret ? { secret, encrypted: true } : {}) };
  });
  return yaml.write(entries);
}

/** Reads a file of keys, in YAML or JSON. Throws an error that says what is wrong. */
export async function readKeys(text: string): Promise<Entry[]> {
  const content = (await loadYaml()).read(text);
  const entries = Array.isArray(content) ? content : content === null ? [] : [content];
  return entries.map((entry: Partial<Entry> | null, index) => {
    const { name, value } = entry ?? {};
    if (typeof name !== "string" || name === "") throw new Error(`Entry ${index + 1} has no name.`);
    if (value === undefined) throw new Error(`Key ${name} has no value.`);
    const { secret, encrypted, ttl } = entry ?? {};
    const scope = entry?.scope?.replace(/^st2kv\./, "");
    return {
      name,
      value: typeof value === "string" ? value : toJson(value),
      ...(scope === "system" || scope === "user" ? { scope } : {}),
      ...(secret ? { secret } : {}),
      ...(encrypted ? { encrypted } : {}),
      ...(ttl ? { ttl } : {}),
    };
  });
}
