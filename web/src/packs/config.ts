import type { Schemas } from "../api/schemas.ts";

/**
 * Returns the values that the form doesn't show, which have to be sent with the others: those that the schema doesn't
 * know, and the masks of secrets. The server keeps a secret whose mask it gets back.
 */
export function keptValues(schema: Schemas, values: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(values).filter(([name]) => !(name in schema) || schema[name]?.secret),
  );
}
