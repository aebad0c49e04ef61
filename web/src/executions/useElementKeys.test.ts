import { expect, it } from "vitest";
import { assignKeys } from "./useElementKeys.ts";

const BEFORE = assignKeys(new Map(), ["a", "b"], true);
const keysOf = (ids: string[], mayReuse = true): number[] => [...assignKeys(BEFORE, ids, mayReuse).values()];

it("keeps the elements of rows that stay", () => {
  expect(keysOf(["a", "b"])).toEqual([1, 2]);
  expect(keysOf(["c", "a"])).toEqual([3, 1]);
});

it("gives the elements to new rows if none stays, unless one has the focus", () => {
  expect(keysOf(["c", "d", "e"])).toEqual([1, 2, 3]);
  expect(keysOf(["c", "d"], false)).toEqual([3, 4]);
});

it("reuses all elements if few rows stay", () => {
  const first = assignKeys(new Map(), ["a", "b", "c"], true);
  expect([...assignKeys(first, ["x", "y", "a"], true).values()]).toEqual([1, 2, 3]);
  expect([...assignKeys(first, ["x", "y", "a"], false).values()]).toEqual([4, 5, 1]);
});
