//! Policies on hosts, as they affect one run.

use model::Timestamp;
use model::host::protection::ProtectedHosts;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A policy that holds up a run because of its hosts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostProtection {
    /// Ref of the policy.
    pub policy: String,
    pub kind: ProtectionKind,
    /// Names of the run's registered hosts that the policy protects.
    pub hosts: Vec<String>,
    /// For a window: its next opening.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub opens_at: Option<Timestamp>,
    /// `true` for a window that cancels the run instead of delaying it.
    #[serde(default)]
    pub cancels: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProtectionKind {
    Approval,
    Window,
}

impl From<&ProtectedHosts> for HostProtection {
    fn from(asked: &ProtectedHosts) -> Self {
        Self {
            policy: asked.policy.clone(),
            kind: ProtectionKind::Approval,
            hosts: asked.hosts.iter().cloned().collect(),
            opens_at: None,
            cancels: false,
        }
    }
}
