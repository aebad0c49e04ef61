import { expect, it } from "vitest";
import cases from "../../../operations/domain/src/executions/show/error_lines.json" with { type: "json" };
import { faultOf } from "./fault.ts";

it("takes the last line of a script's errors", () => {
  const stderr = "Traceback (most recent call last):\n  File …\nValueError: no such host\n";
  expect(faultOf({ failed: true, return_code: 1, stdout: "", stderr })).toEqual({
    summary: "ValueError: no such host",
    detail: stderr.trimEnd(),
    exitCode: 1,
    path: [],
  });
});

it("follows a workflow's errors into the task that failed", () => {
  const result = {
    output: null,
    errors: [
      {
        type: "error",
        task_id: "test",
        message: "Execution failed. See result for details.",
        result: {
          errors: [
            {
              task_id: "check",
              message: "Execution failed. See result for details.",
              result: { stderr: "no", return_code: 3 },
            },
          ],
        },
      },
    ],
  };
  expect(faultOf(result)).toMatchObject({ summary: "no", exitCode: 3, path: ["test", "check"] });
});

it("keeps messages that say more than the result", () => {
  const errors = [
    { message: "YaqlEvaluationException: Unable to resolve key 'x'", task_id: "a", result: {} },
  ];
  expect(faultOf({ errors })).toMatchObject({ summary: errors[0]?.message, path: ["a"] });
});

it("finds the failed task of an action chain and the failed host of a remote action", () => {
  const tasks = [
    { name: "a", state: "succeeded", result: { return_code: 0 } },
    {
      name: "b",
      state: "failed",
      result: { "web1.example": { failed: true, return_code: 2, stderr: "", stdout: "full" } },
    },
  ];
  expect(faultOf({ tasks })).toMatchObject({ summary: "full", exitCode: 2, path: ["b", "web1.example"] });
});

it("says nothing about results without a fault", () => {
  expect(faultOf({ result: "None", exit_code: 0, stdout: "", stderr: "" })).toBeNull();
  expect(faultOf(null)).toBeNull();
});

it("prefers a failed transition to a failure that was handled before it", () => {
  const errors = [
    { message: "Execution failed. See result for details.", task_id: "probe", result: { stderr: "no" } },
    { message: "Unable to resolve key 'x'", task_id: "look", task_transition_id: "next__t0" },
  ];
  expect(faultOf({ errors })).toMatchObject({ path: ["look"], origin: "transition" });
});

it("takes the line that states the error, as the server does", () => {
  for (const [stderr, stdout, expected] of cases) {
    expect(faultOf({ return_code: 1, stderr, stdout })?.summary).toBe(expected);
  }
});
