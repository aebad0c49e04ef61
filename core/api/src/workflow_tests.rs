//! Tests of workflows: running those of a pack, and making one from an execution.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    RunWorkflowTests: Api POST "/workflows/test", body: WorkflowTestRequest => WorkflowTestReport;
    ExportWorkflowTest { id }: Api GET "/executions/{id}/test" => ExportedTest;
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkflowTestRequest {
    /// Ref of an Orquesta workflow's action.
    pub action: String,
    /// Text of a definition to test instead of the saved one.
    pub definition: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowTestReport {
    /// The workflow's tests, and the pack's test files in which no workflow can be identified.
    pub tests: Vec<TestResult>,
    /// Null if the definition is invalid.
    pub coverage: Option<WorkflowCoverage>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TestResult {
    /// Path of the test in its pack.
    pub file: String,
    pub description: Option<String>,
    pub status: TestStatus,
    /// Empty if the test passed.
    pub failures: Vec<TestFailure>,
    pub elapsed_seconds: f64,
}

/// `error` means that the test could not run, for example because its file is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum TestStatus {
    Passed,
    Failed,
    Error,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TestFailure {
    /// May have several lines.
    pub message: String,
    /// Lines of YAML that start with `-` (expected), `+` (actual) or a space (both).
    pub diff: Option<String>,
}

/// The parts of a workflow that its tests reach.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowCoverage {
    /// Number of tasks in the workflow.
    pub tasks: usize,
    /// Number of entries of `next` in all tasks.
    pub transitions: usize,
    pub missed_tasks: Vec<String>,
    pub missed_transitions: Vec<MissedTransition>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct MissedTransition {
    pub task: String,
    /// Position in the task's `next`, from 0.
    pub transition: usize,
    pub when: Option<String>,
    /// The tasks and commands in `do`.
    pub targets: Vec<String>,
}

/// A test that repeats an execution. Secrets are masked.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExportedTest {
    pub pack: String,
    /// Suggested path in the pack.
    pub path: String,
    /// Text of the file.
    pub content: String,
    /// Ways in which the test differs from the execution.
    pub warnings: Vec<String>,
}
