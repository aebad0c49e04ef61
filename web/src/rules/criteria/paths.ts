import type { ObjectSchema } from "../../api/schemas.ts";

/** Places of values that are offered. */
const MAX_PATHS = 200;
const MAX_DEPTH = 6;

/** Returns a key as a part of a path in criteria; unusual ones are quoted. */
function part(key: string): string {
  return /^[A-Za-z_][\w-]*$/.test(key) ? `.${key}` : `['${key.replaceAll("'", "\\'")}']`;
}

/** Returns the places of all values in an event, such as `trigger.body.level`, with what they have there. */
export function pathsOf(value: unknown, root = "trigger"): Map<string, unknown> {
  const found = new Map<string, unknown>();
  const walk = (value: unknown, path: string, depth: number): void => {
    if (found.size >= MAX_PATHS) return;
    if (path !== root) found.set(path, value);
    if (typeof value !== "object" || value === null || Array.isArray(value) || depth === MAX_DEPTH) return;
    for (const [key, below] of Object.entries(value)) walk(below, path + part(key), depth + 1);
  };
  walk(value, root, 0);
  return found;
}

/** Adds the places in the first element of the list that a rule's `for_each` names. */
export function withItemPaths(
  paths: Map<string, unknown>,
  forEach: string | null | undefined,
): Map<string, unknown> {
  const list = forEach && paths.get(forEach);
  return Array.isArray(list) ? new Map([["item", list[0]], ...pathsOf(list[0], "item"), ...paths]) : paths;
}

/** Returns the places that a trigger's schema names, for the time before its first event. */
export function pathsOfSchema(schema: ObjectSchema): Map<string, unknown> {
  return new Map(Object.keys(schema.properties ?? {}).map(name => [`trigger${part(name)}`, undefined]));
}

/** Returns a path as an expression for parameters. There, keys with a hyphen are quoted, too. */
export function expressionFor(path: string): string {
  return `{{ ${path.replace(/\.([\w-]*-[\w-]*)/g, "['$1']")} }}`;
}
