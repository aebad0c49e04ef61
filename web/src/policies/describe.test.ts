import { expect, it } from "vitest";
import { describePolicy } from "./describe.ts";

it.each([
  ["action.concurrency", { threshold: 1 }, "1 at a time, others are queued"],
  [
    "action.concurrency.attr",
    { threshold: 2, action: "cancel", attributes: ["host", "env"] },
    "2 at a time with the same host, env, others are canceled",
  ],
  ["action.retry", { retry_on: "timeout" }, "Up to 2 retries on timeout"],
  ["action.retry", { retry_on: "abandoned" }, "Up to 2 retries on abandonment"],
  [
    "action.retry",
    { retry_on: "failure", max_retry_count: 3, delay: 10 },
    "Up to 3 retries on failure, after 10 s",
  ],
  ["action.other", {}, "action.other"],
])("%s is described", (policy_type, parameters, text) => {
  expect(describePolicy({ policy_type, parameters })).toBe(text);
});
