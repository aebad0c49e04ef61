import { expect, it } from "vitest";
import { isTtl, ttlOf } from "./ttl.ts";

it.each([
  ["900", 900],
  ["15m", 900],
  ["7d", 604_800],
  ["2592000", 2_592_000],
])("takes %s as %d seconds", (text, seconds) => {
  expect(ttlOf(text)).toBe(seconds);
  expect(isTtl(text)).toBe(true);
});

it.each(["0", "soon", "7 months", "-1"])("refuses %s", text => {
  expect(isTtl(text)).toBe(false);
});
