//! Payloads of the events by which Squall reports that something needs a person.

use serde::{Deserialize, Serialize};

use crate::rule::schedule::TickOutcome;
use crate::{Id, Timestamp};

/// A rule that has matched an event, but can't start its action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleFailure {
    pub rule: String,
    /// Pack of the rule.
    pub pack: String,
    pub action_ref: String,
    pub trigger_instance_id: Id,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// Present if a failed execution was stored, which has its own failure event.
    pub execution_id: Option<Id>,
    pub cause: String,
    pub web_url: String,
}

/// A tick that had no successful run by its deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LateTick {
    pub rule: String,
    /// Pack of the rule.
    pub pack: String,
    pub action_ref: String,
    pub scheduled_at: Timestamp,
    pub deadline: Timestamp,
    pub outcome: TickOutcome,
    /// Number of ticks that were missed in a row, beginning with this one; otherwise 1.
    pub count: u64,
    pub execution_id: Option<Id>,
    pub cause: String,
    pub web_url: String,
}

/// An approval that waits for a decision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ApprovalRequest {
    pub id: Id,
    pub route: String,
    pub title: String,
    pub web_url: String,
    // Nodes of 0.3.0 send none of the following.
    #[serde(default)]
    pub details: String,
    #[serde(default)]
    pub users: Vec<String>,
    #[serde(default)]
    pub roles: Vec<String>,
    pub expires_at: Option<Timestamp>,
    /// Number of the reminder; 0 for the first request.
    #[serde(default)]
    pub reminder: u32,
    /// Pack of `action_ref`.
    #[serde(default)]
    pub pack: String,
    /// The workflow or action that waits for the approval, or else the approval's own action.
    #[serde(default)]
    pub action_ref: String,
}
