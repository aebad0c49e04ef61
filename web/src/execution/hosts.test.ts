import { expect, it } from "vitest";
import { faultOf } from "../api/fault.ts";
import { hostsOf } from "./hosts.ts";

it("lists failed hosts first, each with its cause", () => {
  const result = {
    web1: { failed: false, return_code: 0, stdout: "begun\ndone\n", stderr: "warning" },
    web2: { failed: true, return_code: 2, stdout: "begun", stderr: "disk full" },
  };
  expect(hostsOf(result)).toEqual([
    { name: "web2", status: "failed", exitCode: 2, summary: "disk full" },
    { name: "web1", status: "succeeded", exitCode: 0, summary: "done" },
  ]);
  expect(faultOf(result)?.hosts).toEqual(["web2"]);
});

it("names the hosts if none could be reached", () => {
  const summary = "Unable to connect to any one of the hosts: ['a', 'b'].";
  const result = { error: `${summary}\n\n connect_errors={\n}` };
  expect(hostsOf(result)).toEqual([]);
  expect(faultOf(result)?.summary).toBe(summary);
});
