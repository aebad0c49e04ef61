import { expect, it } from "vitest";
import { queryOf, type Row } from "../api/executions.ts";
import {
  chipsOf,
  conditionsOf,
  fixTimes,
  matches,
  negate,
  otherRange,
  parseListAddress,
  parseListSearch,
  statusText,
  toFilter,
} from "./search.ts";

const NOW = Date.parse("2026-12-24T12:00:00Z");

const ROW: Row = {
  id: "6553f1000000000000000000",
  status: "failed",
  action: "acme.deploy",
  isWorkflow: true,
  about: "host=web1",
  error: null,
  started: NOW - 60_000,
  ended: NOW,
  user: "ana",
  rule: "acme.on_push",
  parent: null,
  task: null,
  phases: [],
};

it("reads addresses and leaves out what it doesn't know", () => {
  const search = parseListSearch({
    status: "failed,broken,timeout",
    since: "6h",
    until: "soon",
    over: "long",
    action: " a.b ",
    x: "y",
  });
  expect(search).toEqual({ status: "failed,timeout", since: "6h", action: "a.b" });
  expect(toFilter(search, NOW)).toMatchObject({ status: ["failed", "timeout"], after: NOW - 21_600_000 });
});

it("shows a chip for every condition that no button shows", () => {
  expect(chipsOf({ status: "failed,timeout,abandoned", user: "ana" })).toEqual(["user"]);
  expect(chipsOf({ status: "failed", tasks: "yes" })).toEqual(["status"]);
});

it("says which times a list is limited to", () => {
  const [since, until] = ["2026-12-24T06:00:00.000Z", "2026-12-24T12:00:00.000Z"];
  expect(otherRange({ since, until }, "UTC")).toBe("2026-12-24 06:00 to 2026-12-24 12:00");
  expect([otherRange({ since: "3h" }, "UTC"), otherRange({ since: "6h" }, "UTC")]).toEqual([
    "Since 3h ago",
    null,
  ]);
});

it("fixes times for links", () => {
  const fixed = { since: "2026-12-24T06:00:00.000Z", until: "2026-12-24T12:00:00.000Z", user: "ana" };
  expect(fixTimes({ since: "6h", user: "ana" }, NOW)).toEqual(fixed);
  expect(fixTimes(fixed, NOW + 1000)).toEqual(fixed);
  expect(fixTimes({ user: "ana" }, NOW)).toEqual({ user: "ana" });
});

it("asks the server to leave out values", () => {
  expect(toFilter(parseListSearch({ status: "!succeeded,broken" }), NOW).status).toHaveLength(13);
  expect(negate("action", "core.local")).toBe("!core.local");
  expect(negate("action", "!core.local")).toBe("core.local");
  expect([negate("action", "core.*"), negate("parent", ROW.id)]).toEqual([null, null]);
  const query = queryOf(toFilter({ action: "!core.local", user: "ana" }, NOW));
  expect(query).toMatchObject({ "not.action": "core.local", user: "ana", parent: "null" });
  expect(query.action).toBeUndefined();
});

it("knows which events belong to a list", () => {
  const fits = (search: Record<string, string>): boolean =>
    matches(toFilter(parseListSearch(search), NOW), ROW);
  expect(fits({})).toBe(true);
  expect(fits({ status: statusText(["failed"]), action: "acme.*", user: "ana", since: "15m" })).toBe(true);
  expect(fits({ rule: "on_push" })).toBe(true);
  expect(fits({ text: "WEB1", over: "1m" })).toBe(true);
  expect(fits({ user: "!bob", action: "!acme.test", id: "6553f100" })).toBe(true);
  const others: Record<string, string>[] = [
    { status: "running" },
    { action: "acme.test" },
    { user: "bob" },
    { until: "15m" },
    { parent: ROW.id },
    { user: "!ana" },
    { rule: "!on_push" },
    { text: "web2" },
    { over: "2m" },
    { id: "6553f101" },
    { sort: "longest" },
  ];
  expect(others.filter(fits)).toEqual([]);
  expect(matches({}, { ...ROW, parent: ROW.id })).toBe(false);
  expect(matches({ host: "db1" }, { ...ROW, parent: ROW.id, hosts: ["DB1"] })).toBe(true);
  expect(matches({ host: "db1" }, { ...ROW, hosts: ["db10"] })).toBe(false);
  expect(matches({ tasks: true }, { ...ROW, parent: ROW.id })).toBe(true);
});

it("tells the preview from the conditions", () => {
  const address = parseListAddress({ status: "failed", preview: ROW.id });
  expect(address).toEqual({ status: "failed", preview: ROW.id });
  expect(conditionsOf(address)).toEqual({ status: "failed" });
  expect(parseListAddress({ preview: "none" })).toEqual({});
});
