//! The facts about a failure that people need first.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The cause of a failure, with secrets masked. For a workflow, it describes the first failed task, even a nested one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailureSummary {
    /// One line.
    pub cause: String,
    /// The failed task of the workflow, then that of its child workflow, and so on.
    pub tasks: Vec<String>,
    pub exit_code: Option<i64>,
    /// The last lines, as a terminal would show them.
    pub stdout: String,
    pub stderr: String,
    /// The first 1,000 failed hosts of all tasks and items. The first 20 have their causes.
    pub hosts: Vec<FailedHost>,
    /// Set if a task of `on_failure` or `finally` has failed, also in a nested workflow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed_cleanup: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailedHost {
    pub name: String,
    pub cause: Option<String>,
}
