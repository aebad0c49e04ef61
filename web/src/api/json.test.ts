import { expect, it } from "vitest";
import { parseJson, toCanonicalJson, toJson } from "./json.ts";

it.each([
  "1234567890123456789",
  "[9007199254740991,9007199254740993,-9223372036854775807,18446744073709551615]",
  '{"1234567890123456789":"a: 1234567890123456789","b":0.1234567890123456}',
  String.raw`["\\",1234567890123456789,"\",1234567890123456789,\"","$1"]`,
  '{"__proto__":{"id":1234567890123456789}}',
])("writes %s as it was read", text => {
  expect(toJson(parseJson(text))).toBe(text);
});

it("reads only long integers as bigint", () => {
  expect(parseJson("[9007199254740991,\n9007199254740993, 10000000000000000.0, 1e19]")).toEqual([
    Number.MAX_SAFE_INTEGER,
    9007199254740993n,
    1e16,
    1e19,
  ]);
});

it.each(["{1234567890123456789: 1}", "[01234567890123456789]"])("refuses %s", text => {
  expect(() => parseJson(text)).toThrow(SyntaxError);
});

it("sorts fields for comparisons", () => {
  expect(toCanonicalJson([{ b: 9007199254740993n, a: 1 }])).toBe('[{"a":1,"b":9007199254740993}]');
});
