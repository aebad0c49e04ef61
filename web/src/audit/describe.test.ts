import { expect, it } from "vitest";
import type { AuditEntry } from "../api/audit.ts";
import { describeEntry, targetOf } from "./describe.ts";

function entry(method: string, route: string, resource_type: string, resource: string | null): AuditEntry {
  return {
    id: "6553f1000000000000000000",
    timestamp: "2026-12-24T12:00:00Z",
    event: method === "GET" ? "read" : "change",
    outcome: "succeeded",
    user: "ana",
    address: null,
    method,
    route,
    resource_type,
    resource,
    status: 200,
    count: 1,
    request_id: null,
  };
}

const ID = "6553f1000000000000000001";

it("says what somebody did, and leads there", () => {
  const cases: [AuditEntry, string, unknown][] = [
    [entry("POST", "/executions", "action", "core.local"), "ran", { to: "/actions/$ref", ref: "core.local" }],
    [
      entry("PUT", "/rules/{id}", "rule", "acme.page"),
      "updated rule",
      { to: "/rules/$ref", ref: "acme.page" },
    ],
    [entry("DELETE", "/executions/{id}", "execution", ID), "canceled", { to: "/executions/$id", id: ID }],
    [entry("GET", "/configs/{pack}", "pack", "acme"), "read pack", { to: "/packs/$ref", ref: "acme" }],
    [
      entry("POST", "/executions/bulk", "execution", ID),
      "started bulk operation",
      { to: "/executions/bulk/$id", id: ID },
    ],
    [
      entry("PUT", "/keys/{name}", "key_value_pair", "port"),
      "updated key",
      { to: "/datastore", key: "port" },
    ],
    [
      entry("DELETE", "/users/{name}/tokens", "users", "ana"),
      "revoked all sessions of",
      { to: "/access/users/$name", name: "ana" },
    ],
    [entry("DELETE", "/triggers/{id}", "triggers", ID), "deleted triggers", null],
  ];
  for (const [one, text, target] of cases) {
    expect([describeEntry(one), targetOf(one)]).toEqual([text, target]);
  }
});
