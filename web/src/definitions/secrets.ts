/** Keeps the secrets of a rule out of its file: each becomes an encrypted key, which the rule reads. */
import { deleteKey, setKey } from "../api/keys.ts";
import { ApiError } from "../api/request.ts";
import { listTeams } from "../api/teams.ts";
import { expressionFor } from "../datastore/expression.ts";
import { randomName } from "../platform.ts";

/** A value that names where a secret is, and contains none. */
const REFERENCE =
  /^(\{\{\s*(st2kv|config_context)(\.\w+|\[(['"])[^'"]+\4\])+(\s*\|\s*\w+)*\s*\}\}|\$\{secret:[^}]*\})$/;

export const isReference = (text: string): boolean => REFERENCE.test(text);

/** Returns `true` if a schema marks its value as secret, or any part of it. */
export function hasSecretPart(schema: unknown): boolean {
  if (typeof schema !== "object" || schema === null) return false;
  return Object.entries(schema).some(
    ([key, value]) => (key === "secret" && value === true) || hasSecretPart(value),
  );
}

/** Returns a name that matches the key patterns of a team, if they have a prefix. */
export function withinPatterns(name: string, patterns: string[]): string {
  const prefixes = patterns.filter(pattern => pattern.endsWith("*")).map(pattern => pattern.slice(0, -1));
  return prefixes.some(prefix => name.startsWith(prefix)) ? name : `${prefixes[0] ?? ""}${name}`;
}

/** The keys that one attempt to save a rule creates. */
export class SecretKeys {
  private readonly created: string[] = [];

  constructor(
    private readonly pack: string,
    private readonly rule: string,
  ) {}

  /** Stores a secret, and returns the expression that reads it. The key is new, so a failed save changes no schedule. */
  async store(parameter: string, value: string): Promise<string> {
    const ref = `${this.pack}.${this.rule}`;
    const team = (await listTeams()).find(team => team.packs.includes(this.pack));
    const name = withinPatterns(`${ref}.${parameter}_${randomName().slice(0, 6)}`, team?.keys ?? []);
    try {
      await setKey("system", { name, value, secret: true, description: `For the rule ${ref}` }, null);
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 403)) throw error;
      const example = expressionFor("system", "NAME", true);
      const message = `You don't have permission to store this secret. Refer to an existing key instead: ${example}`;
      throw new ApiError(403, message, error.requestId, null, parameter);
    }
    this.created.push(name);
    return expressionFor("system", name, true);
  }

  async discard(): Promise<void> {
    await Promise.allSettled(this.created.map(name => deleteKey("system", name)));
  }
}
