/** Schemas of parameters and payloads. Packs define them, so the API promises no more than an object. */
import { isFields } from "./values.ts";

/** The keywords that forms use of a parameter's schema, in StackStorm's form. */
export interface Schema {
  type?: string | string[];
  title?: string;
  description?: string;
  format?: unknown;
  choices?: unknown;
  default?: unknown;
  required?: boolean;
  enum?: unknown[];
  position?: number;
  secret?: boolean;
  immutable?: boolean;
  verbatim?: unknown;
  items?: unknown;
  anyOf?: Schema[];
}

export type Schemas = Record<string, Schema>;

/** The schema of an object, such as an event's payload or the response to an inquiry. */
export interface ObjectSchema {
  title?: string;
  description?: string;
  properties?: Schemas;
  required?: string[];
}

const isText = (value: unknown): value is string => typeof value === "string";
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);

/** Leaves out keywords whose values have the wrong type. Unknown ones stay, as the designer writes schemas back. */
function schemaOf(value: unknown): Schema {
  if (!isFields(value)) return {};
  const { type, title, description, enum: choices, position, required, secret, immutable, ...others } = value;
  const schema: Schema = others;
  if (isText(type) || isTexts(type)) schema.type = type;
  if (isText(title)) schema.title = title;
  if (isText(description)) schema.description = description;
  if (Array.isArray(choices)) schema.enum = choices;
  if (typeof position === "number") schema.position = position;
  if (required !== undefined) schema.required = Boolean(required);
  if (secret !== undefined) schema.secret = Boolean(secret);
  if (immutable !== undefined) schema.immutable = Boolean(immutable);
  return schema;
}

export function schemasOf(parameters: Record<string, unknown>): Schemas {
  return Object.fromEntries(Object.entries(parameters).map(([name, value]) => [name, schemaOf(value)]));
}

export function objectSchemaOf(value: Record<string, unknown>): ObjectSchema {
  const { title, description, properties, required, ...others } = value;
  const schema: ObjectSchema = others;
  if (isText(title)) schema.title = title;
  if (isText(description)) schema.description = description;
  if (isFields(properties)) schema.properties = schemasOf(properties);
  if (isTexts(required)) schema.required = required;
  return schema;
}
