import { expect, it } from "vitest";
import { Source } from "./source.ts";

it("reads an alias as the latest anchor of its name before it", () => {
  const source = new Source("a: &x {n: 1}\nb: *x\nc: &x {n: 2}\nd: {<<: *x, m: [*x]}\n");
  expect(source.data(source.get(["b"]))).toEqual({ n: 1 });
  expect(source.data(source.get(["d"]))).toEqual({ n: 2, m: [{ n: 2 }] });
  expect(source.data(source.get(["d", "n"]))).toBe(2);
});

it("reports duplicate keys", () => {
  expect(new Source("a: 1\n'a': 2\n").errors).toMatchObject([
    { message: "Map keys must be unique", from: 5 },
  ]);
  expect(new Source("a: 1\n[b]: 2\n[c]: 3\n").errors).toEqual([]);
});

it("refuses aliases that multiply each other", () => {
  const levels = [1, 2, 3, 4].map(level => `l${level}: &l${level} [${`*l${level - 1},`.repeat(9)}]`);
  const source = new Source(["l0: &l0 [x]", ...levels].join("\n"));
  expect(() => source.data(source.get(["l4"]))).toThrow(/Excessive alias count/);
});

it("doesn't search the document for each alias", () => {
  const source = new Source("first: &common {n: 1}\nsecond: {input: *common}\nthird: *common\n");
  const [second, third] = [source.get(["second"]), source.entries(source.document.contents)[2]?.[1].value];
  // A search would find nothing.
  source.document.contents = null;
  expect(source.data(second)).toEqual({ input: { n: 1 } });
  expect(source.data(third)).toEqual({ n: 1 });
});
