//! Facts about a re-run that continues a workflow from some of its tasks.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;

/// The part of a re-run from tasks that rights and approvals depend on. Workflows and approvals below it inherit it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Continuation {
    /// The users for whom the workflow ran before. They remain its requesters.
    pub requesters: BTreeSet<String>,
    /// The user who edited the input of tasks, unless that was an administrator.
    pub editor: Option<String>,
    /// Sentences that tell approvers what has changed, without secrets.
    pub edits: Vec<String>,
    /// The approvals in front of this execution.
    pub approvals: Vec<Id>,
    /// The registered hosts on which the repeated tasks had failed. Maintenance doesn't skip them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub failed_hosts: BTreeSet<String>,
}

/// The treatment of successes that the `on_failure` of a workflow with steps may have undone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AfterRollback {
    /// The affected steps start again, with all their items.
    Restart,
    /// The successes still count.
    Keep,
}

impl AfterRollback {
    pub const ALL: [Self; 2] = [Self::Restart, Self::Keep];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Restart => "restart",
            Self::Keep => "keep",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|choice| choice.as_str() == text)
    }
}

impl Continuation {
    /// Returns the continuation of a task or retry.
    pub fn inherit(&self) -> Box<Self> {
        Box::new(Self { approvals: Vec::new(), ..self.clone() })
    }
}
