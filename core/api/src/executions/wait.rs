//! Reasons for which executions wait.

use std::collections::BTreeMap;

use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct WaitsQuery {
    /// Up to 100 comma-separated ids.
    pub id: Option<String>,
}

/// Waits by the id of their execution.
pub type Waits = BTreeMap<String, Wait>;

/// The reason why an execution makes no progress.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Wait {
    /// Null if the execution is running or completed.
    pub reason: Option<WaitReason>,
    /// Explanation of an outage, a closed window or a locked host.
    pub message: Option<String>,
    /// Number of earlier executions that also wait for a runner of its pool.
    pub ahead: Option<u64>,
    /// The inquiry for which a workflow has paused.
    pub inquiry: Option<Id>,
    /// The execution's pool; null for the default pool.
    pub pool: Option<String>,
    /// The earliest start of a delayed execution, the end of a wait, or the time at which one fails whose pool has no runner.
    pub until: Option<Timestamp>,
    pub paused_by: Option<String>,
    /// Ref of the policy whose window opens at `until`. The reason is then `start_time`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window: Option<String>,
    /// The concurrency policies whose permits the execution waits for.
    pub policies: Vec<PolicyWait>,
    /// The approvals of protected hosts for which the execution, or a task of its run, waits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub protections: Vec<super::HostProtection>,
}

/// The thing that an execution waits for, or from `no_majority` on the outage that holds it up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WaitReason {
    Policy,
    StartTime,
    Runner,
    Response,
    Pause,
    Tasks,
    OutsideSystem,
    Time,
    Signal,
    NoMajority,
    Coordinator,
    WorkflowState,
    Bus,
    NoRunner,
    Secret,
    Choices,
}

/// A concurrency policy that an execution waits for.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PolicyWait {
    /// Null if the policy has been deleted.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    pub threshold: Option<i64>,
    /// For the lock of a host, which belongs to no single policy: words such as `host web1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock: Option<String>,
    /// Up to 20 of the executions that hold the permits.
    pub holders: Vec<BlockingExecution>,
    /// Number of executions that have waited longer.
    pub ahead: u64,
}

/// An execution that holds a permit for which another one waits.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BlockingExecution {
    pub id: Id,
    /// Ref of the action.
    pub action: String,
    pub start_timestamp: Timestamp,
}
