import { expect, it } from "vitest";
import { objectSchemaOf, schemasOf } from "./schemas.ts";

it("keeps a valid schema whole, with keywords that forms don't use", () => {
  const port = { type: ["integer", "null"], required: false, position: 0, default: 80, maximum: 65535 };
  expect(schemasOf({ port })).toEqual({ port });
});

it("leaves out keywords whose values have the wrong type", () => {
  const host = { type: 1, description: null, enum: "a", position: "first", default: "b" };
  expect(schemasOf({ host, port: null })).toEqual({ host: { default: "b" }, port: {} });
  expect(objectSchemaOf({ title: {}, properties: { host }, required: true })).toEqual({
    properties: { host: { default: "b" } },
  });
});
