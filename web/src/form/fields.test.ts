import { expect, it } from "vitest";
import { ApiError } from "../api/request.ts";
import type { Schemas } from "../api/schemas.ts";
import {
  fieldOf,
  fieldsOf,
  fixedOf,
  messageAtField,
  parseForm,
  textOf,
  textsOf,
  withoutSecrets,
} from "./fields.ts";

const SCHEMAS: Schemas = {
  timeout: { type: "integer", default: 60 },
  hosts: { type: "array", position: 1, items: { type: "string" } },
  cmd: { type: "string", required: true, position: 0 },
  sudo: { type: "boolean", default: false, immutable: true },
  env: { type: "object" },
  level: { enum: ["low", "high"], default: "low" },
};
const FIELDS = fieldsOf(SCHEMAS, ["cmd", "hosts"]);

it("orders fields by need and position", () => {
  expect(FIELDS.map(field => field.name)).toEqual(["cmd", "hosts", "env", "level", "timeout"]);
  expect(FIELDS.filter(field => field.isMain).map(field => field.name)).toEqual(["cmd", "hosts"]);
});

it("names the parameters that are fixed, without secrets", () => {
  const token = { default: "s3cret", secret: true, immutable: true };
  expect(fixedOf({ ...SCHEMAS, token, none: { immutable: true } })).toEqual(["sudo=false", "token=********"]);
});

it("reads values and leaves out what is as by default", () => {
  const texts = { cmd: "date", hosts: "a\n b ", timeout: "60", env: '{"A": 1}', level: "high" };
  expect(parseForm(FIELDS, texts)).toEqual({
    parameters: { cmd: "date", hosts: ["a", "b"], env: { A: 1 }, level: "high" },
    errors: {},
  });
});

it("says what is wrong with which field", () => {
  const { errors } = parseForm(FIELDS, { timeout: "1.5", env: "{" });
  expect(Object.keys(errors)).toEqual(["cmd", "env", "timeout"]);
});

it("keeps expressions for the server", () => {
  expect(parseForm(FIELDS, { cmd: "x", timeout: "{{ st2kv.system.limit }}" }).parameters.timeout).toBe(
    "{{ st2kv.system.limit }}",
  );
});

it("writes values so that they can be read again", () => {
  const [, hosts, env] = FIELDS;
  if (!hosts || !env) throw new Error("fields");
  expect(textOf(hosts, ["a", "b"])).toBe("a\nb");
  expect(parseForm([hosts], { hosts: textOf(hosts, [{ a: 1 }]) }).parameters).toEqual({ hosts: [{ a: 1 }] });
  expect(parseForm([env], { env: textOf(env, { a: [1] }) }).parameters).toEqual({ env: { a: [1] } });
});

it("finds the field that the server means, not one whose name is in a value", () => {
  for (const [fault, name] of [
    [`'cmd' is not of type 'integer' (field "timeout")`, "timeout"],
    [`Response for inquiry "1" did not pass schema validation. 'cmd' is a required property`, "cmd"],
    [`Failed to render parameter "env": 'hosts' is undefined`, "env"],
    ["No space is left for hosts", null],
  ] as const) {
    expect(fieldOf(FIELDS, new Error(fault))).toBe(name);
  }
  const named = new ApiError(400, "'cmd' is a required property", null, null, "env");
  expect(fieldOf(FIELDS, named)).toBe("env");
});

it("takes a required switch that was left alone as off", () => {
  const fields = fieldsOf({ go: { type: "boolean", required: true }, why: { type: "string" } }, []);
  expect(parseForm(fields, { go: "" })).toEqual({ parameters: { go: false }, errors: {} });
});

it("leaves secrets out of what is copied", () => {
  const fields = fieldsOf({ cmd: {}, token: { secret: true } }, []);
  expect(withoutSecrets(fields, { cmd: "date", token: "s3cret" })).toEqual({ cmd: "date" });
});

it("leaves references to secrets to the server, in fields of any type", () => {
  const reference = `\${secret:file:db.json#value}`;
  const fields = fieldsOf(
    { port: { type: "integer" }, tls: { type: "boolean", required: true, default: reference } },
    [],
  );
  expect(parseForm(fields, { port: reference, tls: reference })).toEqual({
    parameters: { port: reference },
    errors: {},
  });
});

it("sends typed JSON as text, and keeps a mapping", () => {
  const fields = fieldsOf({ body: { type: "string", anyOf: [{ type: "string" }, { type: "object" }] } }, []);
  const texts = { body: '{"a":1}' };
  expect(parseForm(fields, texts).parameters).toEqual(texts);
  expect(parseForm(fields, texts, texts).parameters).toEqual(texts);
  expect(parseForm(fields, texts, { body: { a: 0 } }).parameters).toEqual({ body: { a: 1 } });
});

it("shows no pattern or parameter name below a field", () => {
  const shown = (message: string) => messageAtField(new Error(message));
  expect(shown(`'12' does not match '^A[0-9]+$' (field "r")`)).toBe(
    "This value doesn't have the required format.",
  );
  expect(shown(`0 is less than the minimum of 1 (field "n")`)).toBe("0 is less than the minimum of 1");
});

it("keeps the digits of long integers", () => {
  const id = 1234567890123456789n;
  const integer = { type: "integer" };
  const fields = fieldsOf(
    {
      one: integer,
      many: { type: "array", items: integer },
      nested: { type: "object" },
      choice: { enum: [id - 1n, id] },
    },
    [],
  );
  const texts = { one: `${id}`, many: `${id}\nnone`, nested: `{"id": ${id}}`, choice: `${id}` };
  expect(parseForm(fields, texts).parameters).toEqual({
    one: id,
    many: [id, "none"],
    nested: { id },
    choice: id,
  });
});

it.each([" ", "Infinity", "1e999", "1234567890123456789.5"])("refuses %j as an integer", timeout => {
  expect(parseForm(FIELDS, { cmd: "x", timeout }).errors).toEqual({ timeout: "Must be an integer." });
});

it.each([" a", "", "[a]", "a\rb", "{{ a }}"])("keeps the item %j of a list", item => {
  const values = { hosts: [item] };
  expect(parseForm(FIELDS, textsOf(FIELDS, values)).parameters).toEqual(values);
});

it("keeps the values of fields that nobody has changed", () => {
  const fields = fieldsOf(
    { id: {}, data: {}, suffix: { default: "-old" }, hosts: { type: "array", default: ["all"] } },
    [],
  );
  const values = { id: 5, data: { a: 1 }, suffix: "", hosts: [] };
  expect(parseForm(fields, textsOf(fields, values), values).parameters).toEqual(values);
});
