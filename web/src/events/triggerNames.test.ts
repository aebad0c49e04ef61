import { expect, it } from "vitest";
import { nameOf } from "./triggerNames.ts";

it("names generated triggers by their parameters, and others by their ref", () => {
  const ref = "core.7f006067-0000-4000-8000-0123456789ab";
  const webhook = { type: "core.st2.webhook", parameters: { url: "/demo/alerts/" } };
  const timer = { type: "core.st2.IntervalTimer", parameters: { delta: 5, unit: "minutes" } };
  expect(nameOf({ ref, ...webhook })).toBe("Webhook: demo/alerts");
  expect(nameOf({ ref, ...timer })).toBe("Timer: every 5 minutes");
  expect(nameOf({ ref, type: "acme.line", parameters: { path: "/var/log" } })).toBe("acme.line: /var/log");
  expect(nameOf({ ref: "acme.often", ...timer })).toBe("acme.often");
});
