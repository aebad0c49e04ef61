import { expect, it } from "vitest";
import { fieldsOf } from "../form/fields.ts";
import { expressionsIn, optionOf, parseInput, parseValue, textOfInput, textOfValue } from "./fields.ts";

it("keeps expressions in parameters of any type", () => {
  const [port] = fieldsOf({ port: { type: "integer" } }, ["port"]);
  if (!port) throw new Error("field");
  expect(parseInput(port, "<% ctx(port) %>")).toEqual({ value: "<% ctx(port) %>" });
  expect(parseInput(port, "80")).toEqual({ value: 80 });
  expect(parseInput(port, "x")).toHaveProperty("error");
});

it("reads the short form of items", () => {
  expect(optionOf({ with: "<% ctx(a) %>" }, ["with", "items"])).toBe("<% ctx(a) %>");
  expect(optionOf({ with: { items: "x", concurrency: 2 } }, ["with", "concurrency"])).toBe(2);
  expect(optionOf({}, ["retry", "count"])).toBeUndefined();
});

it("finds each expression once", () => {
  const data = { action: 'core.local cmd="<% ctx(a) %> {{ ctx().b }}"', next: [{ when: "<% ctx(a) %>" }] };
  expect(expressionsIn(data)).toEqual(["<% ctx(a) %>", "{{ ctx().b }}"]);
});

it("keeps the types of values that contain expressions", () => {
  for (const [kind, value] of [
    ["object", { token: "<% ctx(token) %>" }],
    ["list", ["{{ ctx('a') }}"]],
    ["list", "<% ctx(all) %>"],
  ] as const) {
    const field = { name: "value", schema: {}, kind, isMain: true };
    expect(parseInput(field, textOfInput(field, value))).toEqual({ value });
  }
  for (const value of [1, "1", null, "text", { a: [true] }])
    expect(parseValue(textOfValue(value))).toEqual(value);
});
