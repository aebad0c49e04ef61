//! The facts about a failure that people need first.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Part of the error of a workflow whose state is missing, or is older than its executions.
pub const AFTER_LOSS_OF_STATE: &str = "as after a restore or a failover of the workflow database";
/// Part of the error of a workflow whose executions are older than its state.
pub const AFTER_LOSS_OF_EXECUTIONS: &str = "as after a restore of the store";

/// Returns `true` if a workflow has failed because a part of its history is lost. Its work may have succeeded.
pub fn is_loss_of_history(cause: &str) -> bool {
    cause.contains(AFTER_LOSS_OF_STATE) || cause.contains(AFTER_LOSS_OF_EXECUTIONS)
}

/// The cause of a failure, with secrets masked. For a workflow, it describes the first failed task, even a nested one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailureSummary {
    /// One line.
    pub cause: String,
    /// The failed task of the workflow, then that of its child workflow, and so on.
    pub tasks: Vec<String>,
    pub exit_code: Option<i64>,
    /// For an HTTP action: the URL without credentials and query, after the method if one was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<String>,
    /// The last lines, as a terminal would show them.
    pub stdout: String,
    pub stderr: String,
    /// The first 1,000 failed hosts of all tasks and items. The first 20 have their causes.
    pub hosts: Vec<FailedHost>,
    /// Set if a task of `on_failure` or `finally` has failed, also in a nested workflow.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_failed_cleanup: bool,
    /// Set if the workflow failed outside of its tasks' actions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<FailureOrigin>,
}

impl FailureSummary {
    /// Returns the cause, followed by the request that has failed.
    pub fn whole_cause(&self) -> String {
        self.request.as_ref().map_or_else(|| self.cause.clone(), |request| format!("{} ({request})", self.cause))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailedHost {
    pub name: String,
    pub cause: Option<String>,
}

/// The part of a workflow that has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum FailureOrigin {
    Transition,
    FailCommand,
}
