import type { Action } from "../api/actions.ts";
import { parseJson, toJson } from "../api/json.ts";
import { parseNumber } from "../api/numbers.ts";
import { ApiError } from "../api/request.ts";
import type { Schema, Schemas } from "../api/schemas.ts";
import { isFields } from "../api/values.ts";
import { parseSpan } from "../time/format.ts";
import { MASK } from "../ui/commands.ts";

export type Kind =
  | "text"
  | "long text"
  | "secret"
  | "number"
  | "switch"
  | "choice"
  | "list"
  | "object"
  | "date"
  | "date-time"
  | "file";

export interface Field {
  name: string;
  schema: Schema;
  kind: Kind;
  /** Shown at once; the others are folded away. */
  isMain: boolean;
  /** The action that the form runs. Uploads and live choices need it. */
  action?: string;
  /** It takes selectors of registered hosts. */
  takesHosts?: boolean;
}

/** Parameters that usually have several lines. */
const LONG = /^(cmd|script|body|message|text|content|payload)$/;

function kindOf(name: string, schema: Schema): Kind {
  const type = Array.isArray(schema.type) ? schema.type[0] : schema.type;
  if (type === "file" || (isFields(schema.items) && schema.items.type === "file")) return "file";
  if (schema.secret) return "secret";
  if (schema.enum) return "choice";
  if (type === "boolean") return "switch";
  if (type === "integer" || type === "number") return "number";
  if (type === "array") return "list";
  if (type === "object") return "object";
  if (schema.format === "date" || schema.format === "date-time") return schema.format;
  if (schema.format === "textarea") return "long text";
  return LONG.test(name) || String(schema.default ?? "").includes("\n") ? "long text" : "text";
}

/**
 * Returns the fields of a form in the order of their positions, required ones first. `own` are the action's own.
 * Those of a script with `verbatim` parameters keep their declared order: its positions only number its arguments.
 */
export function fieldsOf(schemas: Schemas, own: string[]): Field[] {
  const fields = Object.entries(schemas)
    .filter(([, schema]) => !schema.immutable)
    .map(([name, schema]) => ({
      name,
      schema,
      kind: kindOf(name, schema),
      isMain: schema.required === true || own.includes(name),
    }));
  const position = (field: Field): number => field.schema.position ?? Number.MAX_SAFE_INTEGER;
  const declared = own.some(name => schemas[name]?.verbatim === true) ? own : [];
  const rank = ({ name }: Field): number =>
    declared.includes(name) ? declared.indexOf(name) : declared.length;
  return fields.sort(
    (a, b) =>
      rank(a) - rank(b) ||
      Number(b.schema.required ?? false) - Number(a.schema.required ?? false) ||
      position(a) - position(b) ||
      a.name.localeCompare(b.name),
  );
}

/** Returns the fields of a form that runs an action. */
export function runFields(action: Action): Field[] {
  return fieldsOf(action.parameters, action.own).map(field => ({
    ...field,
    action: action.ref,
    takesHosts: takesHosts(action, field),
  }));
}

/** Returns `true` if the field offers registered hosts. A secret or a fixed choice has no room for them. */
export function takesHosts({ hostParameters }: Action, { name, kind }: Field): boolean {
  return hostParameters.includes(name) && kind !== "secret" && kind !== "choice";
}

/** Returns `true` if the server lists the field's values. Older packs use the keyword in other ways. */
export function hasChoices({ schema: { choices }, kind }: Field): boolean {
  if (kind === "switch" || !isFields(choices) || Object.keys(choices).length !== 1) return false;
  return typeof (choices.key ?? choices.action) === "string";
}

/** Returns the values in the text of a field that takes one value or a list. */
export function valuesIn(field: Field, text: string): unknown[] {
  const parsed = parseField(field, text);
  return text === "" || "error" in parsed ? [] : [parsed.value].flat();
}

/** Returns the parameters that nobody can change, as `name=value`. */
export function fixedOf(schemas: Schemas): string[] {
  return Object.entries(schemas)
    .filter(([, schema]) => schema.immutable && schema.default !== undefined && schema.default !== null)
    .map(([name, schema]) => {
      const value = typeof schema.default === "string" ? schema.default : toJson(schema.default);
      return `${name}=${schema.secret ? MASK : value}`;
    });
}

/** Returns `true` if a list reads back unchanged with one item on each line. */
function fitsLines(items: unknown[]): boolean {
  if (!items.every(item => typeof item === "string" && /^\S(.*\S)?$/.test(item))) return false;
  const text = items.join("\n");
  return !text.startsWith("[") && !isExpression(text);
}

/** Returns a value as the text of its field. */
export function textOf(field: Field, value: unknown): string {
  if (value === undefined || value === null) return "";
  if (typeof value === "string") return value;
  if (field.kind === "list" && Array.isArray(value) && fitsLines(value)) return value.join("\n");
  return toJson(value, field.kind === "object" || field.kind === "list" ? 2 : 0);
}

/** Returns the texts of the fields. Masked secrets are empty: they would replace the real ones. */
export function textsOf(fields: Field[], initial: Record<string, unknown>): Record<string, string> {
  const value = (field: Field): unknown => (field.kind === "secret" ? undefined : initial[field.name]);
  return Object.fromEntries(
    fields.map(field => [field.name, textOf(field, value(field) ?? field.schema.default)]),
  );
}

export type Parsed = { value: unknown } | { error: string };

/** Returns `true` if the server computes the value: from a template, or from a reference to an external secret. */
function isExpression(text: string): boolean {
  return /^(\{\{.*\}\}|\$\{secret:[^}]*\})$/s.test(text.trim());
}

/** Returns `true` if a field still shows its former value, whose type the text may not reveal. */
function isUntouched(field: Field, text: string, former: unknown): boolean {
  return former !== undefined && former !== null && field.kind !== "secret" && text === textOf(field, former);
}

/** Reads the text of a field; an expression stays a text, as the server computes it. */
export function parseField(field: Field, text: string, former?: unknown): Parsed {
  if (isUntouched(field, text, former)) return { value: former };
  const trimmed = text.trim();
  if (isExpression(trimmed)) return { value: field.schema.verbatim ? text : trimmed };
  switch (field.kind) {
    case "number": {
      // The server knows which parameters are durations, and their units.
      if (parseSpan(trimmed) !== null) return { value: trimmed };
      const value = parseNumber(trimmed);
      const isInteger = field.schema.type === "integer";
      if (value === null || (isInteger && typeof value === "number" && !Number.isSafeInteger(value))) {
        return { error: isInteger ? "Must be an integer." : "Must be a number." };
      }
      return { value };
    }
    case "switch":
      return { value: trimmed === "true" };
    case "choice":
      return { value: field.schema.enum?.find(value => textOf(field, value) === text) ?? text };
    case "list":
      return trimmed.startsWith("[") ? parseStructure(trimmed) : { value: listOf(field, trimmed) };
    case "file":
    case "object":
      return parseStructure(trimmed);
    default:
      return structureOf(field, text, former) ?? { value: text };
  }
}

/** Keeps a mapping or list in a field that also takes text, such as the body of `core.http`. Other JSON is text. */
function structureOf(field: Field, text: string, former: unknown): Parsed | null {
  if (typeof former !== "object" || former === null) return null;
  const type = { "{": "object", "[": "array" }[text.charAt(0)];
  if (!type || !field.schema.anyOf?.some(one => one.type === type)) return null;
  const parsed = parseStructure(text);
  return "value" in parsed ? parsed : null;
}

function parseStructure(text: string): Parsed {
  try {
    return { value: parseJson(text) };
  } catch (error) {
    return { error: `Invalid JSON: ${error instanceof Error ? error.message : error}` };
  }
}

function listOf(field: Field, text: string): unknown[] {
  const lines = text.split("\n").map(line => line.trim());
  const { items } = field.schema;
  const isNumeric = isFields(items) && (items.type === "integer" || items.type === "number");
  return lines.filter(line => line !== "").map(line => (isNumeric ? (parseNumber(line) ?? line) : line));
}

export interface Values {
  parameters: Record<string, unknown>;
  errors: Record<string, string>;
}

/** Reads a whole form. Fields that have their default are left out, and so are empty ones unless `initial` has them so. */
export function parseForm(
  fields: Field[],
  texts: Record<string, string>,
  initial: Record<string, unknown> = {},
): Values {
  const values: Values = { parameters: {}, errors: {} };
  for (const field of fields) {
    const text = texts[field.name] ?? "";
    const former = initial[field.name];
    const isDefault = text === textOf(field, field.schema.default);
    if (isDefault && isExpression(text)) continue;
    // Inquiries don't apply defaults.
    const isRequiredChoice = field.kind === "choice" && field.schema.required;
    if (text === "" || (isDefault && !isRequiredChoice)) {
      // A switch that nobody has touched is off, which is an answer.
      if (field.schema.required && field.kind === "switch") values.parameters[field.name] = text === "true";
      else if (field.schema.required && text === "") values.errors[field.name] = "This field is required.";
      else if (text === "" && isUntouched(field, text, former)) values.parameters[field.name] = former;
      continue;
    }
    const parsed = parseField(field, text, former);
    if ("error" in parsed) values.errors[field.name] = parsed.error;
    else values.parameters[field.name] = parsed.value;
  }
  return values;
}

/** Returns the values with that of one field changed. An empty field has none, and a wrong text stays as it is. */
export function withParameter(
  values: Record<string, unknown>,
  field: Field,
  text: string,
  former?: unknown,
): Record<string, unknown> {
  const { [field.name]: _, ...others } = values;
  if (text === "") return others;
  const parsed = parseField(field, text, former);
  return { ...values, [field.name]: "error" in parsed ? text : parsed.value };
}

/** How texts name a field: parameters that can't be rendered, and errors of nodes that are one release older. */
const NAMED_FIELDS = [
  /\((?:field|parameter) "([^".]+)/,
  /'([^']+)' is a required property/,
  /^Failed to render parameter "([^"]+)"/,
  /^Override of immutable parameter\(s\) \['([^']+)'/,
];

/** Returns the field that the server's error is about. */
export function fieldOf(fields: Field[], error: Error): string | null {
  const named = error instanceof ApiError ? error.field : null;
  const texts = NAMED_FIELDS.map(pattern => pattern.exec(error.message)?.[1]);
  const name = named ?? texts.find(name => name !== undefined);
  return fields.find(field => field.name === name)?.name ?? null;
}

/** Returns the server's error as it is shown below its field, for people who don't read patterns. */
export function messageAtField(error: Error): string {
  const message = error.message.replace(/ \(field "[^".]+"\)$/, "");
  return /^'.*' does not match '.*'$/s.test(message)
    ? "This value doesn't have the required format."
    : message;
}

/** Returns the parameters that may be shown and copied. */
export function withoutSecrets(
  fields: Field[],
  parameters: Record<string, unknown>,
): Record<string, unknown> {
  const secrets = new Set(fields.filter(field => field.kind === "secret").map(field => field.name));
  return Object.fromEntries(Object.entries(parameters).filter(([name]) => !secrets.has(name)));
}

/** Lets the fields of stored secrets be empty, which means that the secrets stay as they are. */
export function withKeptSecrets(fields: Field[], kept: ReadonlySet<string>): Field[] {
  return fields.map(field => {
    if (!kept.has(field.name)) return field;
    const description = `${field.schema.description ?? ""} Leave blank to keep the current value.`.trim();
    return { ...field, schema: { ...field.schema, required: false, description } };
  });
}

/** Labels Squall's own settings in words: `catch_up` becomes "Catch up". */
export function withLabel(field: Field): Field {
  const words = field.name.replaceAll("_", " ").replace(/\b(url|ttl)\b|^./g, part => part.toUpperCase());
  return { ...field, schema: { ...field.schema, title: field.schema.title ?? words } };
}
