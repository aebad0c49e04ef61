import type * as api from "./generated.ts";
import { request } from "./request.ts";

export type TestReport = api.WorkflowTestReport;
export type TestResult = api.TestResult;
export type Coverage = api.WorkflowCoverage;
export type ExportedTest = api.ExportedTest;

/** Runs the tests of a workflow against a draft, or against the saved definition. No action runs. */
export function runWorkflowTests(action: string, draft: string | null): Promise<TestReport> {
  return request("POST /api/v1/workflows/test", { body: { action, definition: draft ?? undefined } });
}

/** Returns a test that repeats an execution, without storing it. */
export function exportTest(id: string, signal?: AbortSignal): Promise<ExportedTest> {
  return request("GET /api/v1/executions/{id}/test", { path: { id }, signal });
}
