//! The node, process or outside system that works on an execution.

use serde::{Deserialize, Serialize};

use crate::Object;

/// The node that runs the execution, and the session under which it does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub node: String,
    /// The node's session epoch. When a node loses its session, its claims become void.
    pub session: u64,
}

/// Host and process of the runner, as shown by the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunnerInfo {
    pub hostname: String,
    pub pid: u32,
}

/// Work in an outside system that completes an execution.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExternalWork {
    /// By which the runner finds the work again. Contains no secrets.
    pub reference: Object,
    /// Number of times that a runner was to ask about the work.
    #[serde(default)]
    pub checks: u32,
}
