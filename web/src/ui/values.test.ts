import { expect, it } from "vitest";
import { columnsOf, findValues, pathOf, tableOf } from "./values.ts";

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
  expect(tableOf(rows)).toEqual({ name: null, rows });
  expect(columnsOf(rows)).toEqual(["name", "port"]);
  expect(tableOf({ exit_code: 0, result: rows })).toMatchObject({ name: "result", rows });
  for (const other of [[], [1], { result: "text" }, null, "text"]) expect(tableOf(other)).toBeNull();
});
