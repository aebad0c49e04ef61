import { expect, it } from "vitest";
import { itemNamer } from "./itemNames.ts";

const names = (...abouts: string[]): string[] => abouts.map(itemNamer(abouts));

it("names items by the words in which their parameters differ", () => {
  expect(names("ping web1 -c 1", "ping web12 -c 1")).toEqual(["web1", "web12"]);
  expect(names("host=db1  port=80", "host=db2  port=80")).toEqual(["db1", "db2"]);
  expect(names("a=1  b=x  c=0", "a=2  b=y  c=0")).toEqual(["1  b=x", "2  b=y"]);
});

it("names an only item by all of its parameters, and equal ones not at all", () => {
  expect(names("ping web1")).toEqual(["ping web1"]);
  expect(names("uptime", "uptime")).toEqual(["", ""]);
});
