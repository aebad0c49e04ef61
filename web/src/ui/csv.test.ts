import { expect, it } from "vitest";
import { csvOf } from "./csv.ts";

it.each(["=1+1", "+1", "-1+1", "@SUM(A1)", "  =1", "\tx", "＝1"])("makes %j plain text", text => {
  expect(csvOf([[text]])).toBe(`'${text}\r\n`);
});

it("leaves no formula for a spreadsheet that uses another separator", () => {
  expect(csvOf([["a;=1", "b\n=2", "c\t@d"]])).toBe(`a;'=1,"b\n'=2",c\t'@d\r\n`);
});

it("keeps numbers, and writes nested values as JSON", () => {
  expect(csvOf([[-1, "-2.5", null, undefined, true, { a: 1 }]])).toBe('-1,-2.5,,,true,"{""a"":1}"\r\n');
});

it("keeps the digits of long integers", () => {
  expect(csvOf([[-9007199254740993n, [9007199254740993n]]])).toBe("-9007199254740993,[9007199254740993]\r\n");
});
