import { expect, it } from "vitest";
import { columnsOf, findValues, hasTableOrFile, isTable, pathOf } from "./values.ts";

it("writes expressions that lead to a part", () => {
  expect(pathOf("result()", "hosts", false)).toBe("result().hosts");
  expect(pathOf("result()", "0", true)).toBe("result()[0]");
  expect(pathOf("result()", "it's", false)).toBe("result().get('it\\'s')");
});

it("finds names and texts, but not the positions in lists", () => {
  const value = { hosts: [{ name: "web1", port: 80 }, { name: "db1" }], web: null, count: 0 };
  const paths = (wanted: string): string[] => findValues(value, "r", wanted, 10).map(({ path }) => path);
  expect(paths("web")).toEqual(["r.hosts[0].name", "r.web"]);
  expect(paths("80")).toEqual(["r.hosts[0].port"]);
  expect(paths("0")).toEqual(["r.hosts[0].port", "r.count"]);
  expect(findValues(value, "r", "", 2)).toHaveLength(2);
});

it("makes a table of a list of objects", () => {
  const rows = [{ name: "web1" }, { name: "db1", port: 5432 }];
  expect(isTable(rows)).toBe(true);
  expect(columnsOf(rows)).toEqual(["name", "port"]);
  expect(hasTableOrFile({ output: { regions: [[rows]] } })).toBe(true);
  expect(isTable([{ $file: "1", name: "a.csv", size: 1 }])).toBe(false);
  for (const other of [[], [1], { result: "text" }, null, "text"]) expect(hasTableOrFile(other)).toBe(false);
});
