//! Facts about a re-run that continues a workflow from some of its tasks.

use std::collections::BTreeSet;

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
}

impl Continuation {
    /// Returns the continuation of a task or retry.
    pub fn inherit(&self) -> Box<Self> {
        Box::new(Self { approvals: Vec::new(), ..self.clone() })
    }
}
