import { expect, it } from "vitest";
import { groupByCause } from "./causes.ts";

it("groups errors that differ only in hosts, IDs and times, but not in codes or actions", () => {
  const failures: [string, string | null][] = [
    ["a.get", "HTTP 404."],
    ["a.get", "web1 (10.0.0.7:5432) refused job 6553f1ab at 12:00:01"],
    ["a.get", "HTTP 503."],
    ["a.get", "web-22 (10.0.3.1:5432) refused job 77aa01ff at 13:10:09"],
    ["a.put", "HTTP 503."],
    ["a.put", null],
  ];
  const causes = groupByCause(
    failures.map(([action, error], at) => ({
      id: String(at),
      action,
      error,
      status: "failed",
      started: -at,
    })),
  );
  expect(causes.map(({ latest, count }) => `${latest.id}×${count}`)).toEqual([
    "1×2",
    "0×1",
    "2×1",
    "4×1",
    "5×1",
  ]);
});
