/** Commands to copy into a shell. */

import { toJson } from "../api/json.ts";
import { isFile } from "../api/values.ts";

/** What the server shows instead of a secret. */
export const MASK = "********";

/** Returns a text as one word for a shell. */
export function quote(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

function argumentOf(value: unknown): string {
  if (typeof value === "string") return value;
  const items = [value].flat();
  return items.length > 0 && items.every(isFile)
    ? items.map(file => `./${file.name}`).join(",")
    : toJson(value);
}

/** Returns the action with its parameters as an `st2` command. */
export function st2Command(
  action: string,
  parameters: Record<string, unknown>,
  pool?: string | null,
): string {
  const words = Object.entries(parameters)
    .filter(([, value]) => value !== null && value !== undefined)
    .map(([name, value]) => quote(`${name}=${argumentOf(value)}`));
  return ["st2 run", ...(pool ? ["--pool", quote(pool)] : []), action, ...words].join(" ");
}

/** Returns a request with a body as a call of the API. The key is taken from the environment. */
export function curlCommand(method: "POST" | "PUT", url: string, body: unknown): string {
  return [
    `curl ${method === "PUT" ? "-X PUT " : ""}${quote(url)}`,
    '-H "St2-Api-Key: $ST2_API_KEY"',
    "-H 'Content-Type: application/json'",
    `-d ${quote(toJson(body))}`,
  ].join(" \\\n  ");
}

/** Returns `true` if a command would have a masked secret, which somebody has to replace. */
export function hasSecrets(parameters: Record<string, unknown>): boolean {
  return toJson(parameters).includes(MASK);
}
