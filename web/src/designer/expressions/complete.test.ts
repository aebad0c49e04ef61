import { assert, expect, it } from "vitest";
import { analyze } from "../analysis/analyze.ts";
import { completeExpression, missingDelimiter } from "./complete.ts";
import { type Samples, type Site, scopeOf } from "./scope.ts";

const { analysis } = analyze(`input: [hosts]
tasks:
  check:
    next:
      - {when: <% succeeded() %>, publish: [report: 1], do: fix}
      - {when: <% failed() %>, publish: 'reason="code=7"', do: page}
  fix:
    with: host in <% ctx(hosts) %>
    next: [{publish: [fixed: true], do: close}]
  page: {}
  close: {}
`);

function complete(text: string, site: Site, samples: Samples = {}) {
  assert(analysis);
  const [before = "", after = ""] = text.split("|");
  return completeExpression(before, after, scopeOf(analysis, site, samples));
}

const labels = (text: string, task: string, stage: Site["stage"] = "action") =>
  complete(text, { task, stage })?.options.map(option => option.label);

it("offers only the variables that are published on the way to a task", () => {
  expect(labels("<% ctx().", "check")).toEqual(["hosts", "st2"]);
  expect(labels("<% ctx().", "page")).toEqual(["hosts", "reason", "st2"]);
  expect(labels("<% ctx().", "close")).toEqual(["hosts", "report", "fixed", "st2"]);
  expect(labels("<% task_status(", "close")).toEqual(["task_status(fix)", "task_status(check)"]);
});

it("offers items and results only where they exist", () => {
  expect(labels("{{ ho", "fix")).toEqual(["ctx('hosts')", "item('host')"]);
  expect(labels("<% ite", "fix", "after")).toEqual([]);
  expect(labels("<% resu", "fix")).toEqual([]);
  expect(labels("<% resu", "fix", "after")).toEqual(["result()"]);
  for (const text of ["ho", "<% 1 %> ho", '<% "a ho', "<% failed() or"])
    expect(labels(text, "fix"), text).toBeUndefined();
});

it("shows fields with their values in an execution", () => {
  const samples = { context: { hosts: [{ name: "web1", "up time": 3 }] } };
  expect(complete("<% ctx(hosts)[0].", { task: "fix", stage: "action" }, samples)?.options).toEqual([
    { label: "name", detail: '"web1"' },
    { label: "get('up time')", detail: "3" },
  ]);
});

it("replaces the whole call, and closes an expression once", () => {
  expect(complete("{{ ctx('h|x') }}", { stage: "before" })).toMatchObject({ typed: 6, following: 3 });
  expect(missingDelimiter("<% a", " and <% b %>")).toBe(" %>");
  expect(missingDelimiter("{{ a", " }}")).toBe("");
});
