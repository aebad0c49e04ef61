import { expect, it } from "vitest";
import { itemNamer, rowNamer } from "./itemNames.ts";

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

it("names items by their hosts, unless they share one", () => {
  const on = (...items: [string, string][]): string[] => {
    const rows = items.map(([host, about]) => ({ hosts: [host], about }));
    return rows.map(rowNamer(rows));
  };
  expect(on(["web1", "host=host:web1  env={}"])).toEqual(["web1"]);
  expect(on(["web1", "host=host:web1"], ["web2", "host=host:web2"])).toEqual(["web1", "web2"]);
  expect(on(["db", "dump shop"], ["db", "dump mail"])).toEqual(["shop", "mail"]);
});
