import type { Schemas } from "../api/schemas.ts";

/**
 * Returns the values that the form doesn't show, which have to be sent with the others: those that the schema doesn't
 * know, and the masks of secrets. The server keeps a secret whose mask it gets back, but older nodes would store the
 * mask: there, secrets have to be typed again.
 */
export function keptValues(
  schema: Schemas,
  values: Record<string, unknown>,
  isOlder: boolean,
): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(values).filter(([name]) => !(name in schema) || (!isOlder && schema[name]?.secret)),
  );
}
