import { toJson } from "../../api/json.ts";
import type { Schema } from "../../api/schemas.ts";
import { applyChanges, type Change } from "../../definitions/changes.ts";
import { Source } from "../../definitions/source.ts";
import { type Field, fieldsOf, parseField, textOf } from "../../form/fields.ts";

/** Names in the `input` of a workflow: a list of names, or of mappings with defaults. */
function namesIn(source: Source): string[] {
  const list = source.data(source.get(["input"]));
  if (!Array.isArray(list)) return [];
  return list.map(item => (typeof item === "string" ? item : (Object.keys(item ?? {})[0] ?? "")));
}

/** Makes a workflow read a parameter of its action. */
export function declareInput(source: Source, name: string): Change[] {
  if (namesIn(source).includes(name)) return [];
  return [source.get(["input"]) ? source.push(["input"], name) : source.set(["input"], [name], "version")];
}

export function removeInput(source: Source, name: string): Change[] {
  const index = namesIn(source).indexOf(name);
  return index < 0 ? [] : [source.remove(["input", index])];
}

/** Returns an action's metadata file with another schema for a parameter, or without it. All else stays as it is written. */
export function withSchema(metadata: string, name: string, schema: Schema | null): string {
  const path = ["parameters", name];
  const apply = (text: string, make: (source: Source) => Change): string =>
    applyChanges(text, [make(new Source(text))]);
  if (!schema) return apply(metadata, source => source.remove(path));
  const source = new Source(metadata);
  const old = source.data(source.get(path)) as Record<string, unknown> | null;
  if (!old) return apply(metadata, source => source.set(path, schema));
  const next: Record<string, unknown> = { ...schema };
  return [...new Set([...Object.keys(old), ...Object.keys(next)])]
    .filter(attribute => toJson(old[attribute]) !== toJson(next[attribute]))
    .reduce((text, attribute) => {
      const place = [...path, attribute];
      return apply(text, source =>
        attribute in next ? source.set(place, next[attribute]) : source.remove(place, 2),
      );
    }, metadata);
}

const TYPES = ["string", "integer", "number", "boolean", "array", "object", "file"];

/** The form for a parameter. */
export const FIELDS = fieldsOf(
  {
    name: { type: "string", required: true, position: 0, description: "Letters, digits and underscores." },
    type: { enum: TYPES, default: "string", required: true, position: 1 },
    required: { type: "boolean", default: false, position: 2, description: "A value must be provided." },
    default: { type: "string", position: 3, description: "Used when no value is provided." },
    description: { type: "string", position: 4, description: "Shown as help text in forms." },
    secret: { type: "boolean", default: false, position: 5, description: "The value is masked." },
  },
  ["name", "type", "required", "default", "description", "secret"],
);

const fieldFor = (name: string, schema: Schema): Field | undefined => fieldsOf({ [name]: schema }, [name])[0];

/** Returns what the form shows of a parameter. */
export function valuesOf(name: string, schema: Schema): Record<string, unknown> {
  const { type = "string", required = false, description, secret = false } = schema;
  const field = fieldFor(name, { ...schema, immutable: false });
  return {
    name,
    type: [type].flat()[0],
    required,
    secret,
    description,
    default: field && schema.default !== undefined ? textOf(field, schema.default) : undefined,
  };
}

/** Returns the schema that the form describes, with what it doesn't show as it was; or what is wrong with the default. */
export function schemaOf(values: Record<string, unknown>, old: Schema = {}): Schema | { error: string } {
  const { required: _, secret: __, default: ___, description: ____, ...kept } = old;
  const type = String(values.type ?? "string");
  const schema: Schema = { ...kept, ...([old.type].flat()[0] === type ? {} : { type }) };
  if (values.description) schema.description = String(values.description);
  if (values.required === true) schema.required = true;
  if (values.secret === true) schema.secret = true;
  const field = fieldFor("default", { type });
  if (values.default === undefined || !field) return schema;
  const parsed = parseField(field, String(values.default));
  return "error" in parsed ? parsed : { ...schema, default: parsed.value };
}
