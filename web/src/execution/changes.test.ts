import { expect, it } from "vitest";
import { changedParameters } from "./changes.ts";

it("names the parameters that differ", () => {
  const before = { version: 41, hosts: ["a"], old: true, same: { a: 1 } };
  const after = { version: 42, hosts: ["a", "b"], same: { a: 1 } };
  expect(changedParameters(before, after)).toEqual([
    { name: "version", from: "41", to: "42" },
    { name: "hosts", from: '["a"]', to: '["a","b"]' },
    { name: "old", from: "true", to: "default" },
  ]);
  expect(changedParameters("********", after)).toEqual([]);
});

it("shows files by their names", () => {
  const orders = (name: string) => ({ orders: { $file: name, name, size: 1 } });
  expect(changedParameters(orders("a.csv"), orders("b.csv"))).toEqual([
    { name: "orders", from: "a.csv", to: "b.csv" },
  ]);
});
