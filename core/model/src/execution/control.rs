//! Records of requests to cancel, pause and resume an execution.

use serde::{Deserialize, Serialize};

use super::is_default;

/// A failure that the status `canceled` doesn't show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenFailure {
    pub task: String,
    /// One line, with secrets masked.
    pub cause: String,
    /// Ref of the policy that has canceled the task, or an execution below it.
    pub policy: Option<String>,
}

/// Effect of a workflow's cancellation on the executions below it, from the mildest to the strongest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CancelMode {
    /// Running actions finish, and cleanup tasks run.
    #[default]
    Graceful,
    /// Running actions are stopped, and cleanup tasks run.
    Timeout,
    /// Running actions are stopped, and cleanup tasks are skipped.
    Forced,
}

/// Origin of the request to pause a workflow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PauseOrigin {
    User,
    /// The workflow that it belongs to.
    Parent,
}

/// Latest workflow revisions that an execution has applied. Messages of workflows arrive in any order, after crashes
/// also much later; those with an older revision are ignored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkflowRevisions {
    /// Revision of the workflow that this execution represents, which reports its status.
    #[serde(default, skip_serializing_if = "is_default")]
    own: u64,
    /// Revision of the workflow that this execution belongs to, which asks it to pause or resume.
    #[serde(default, skip_serializing_if = "is_default")]
    above: u64,
}

impl WorkflowRevisions {
    /// Records a revision of the execution's own workflow; returns `false` if it is out of date.
    pub fn accept_own(&mut self, revision: u64) -> bool {
        Self::note(&mut self.own, revision)
    }

    /// Records a revision of the parent workflow; returns `false` if it is out of date.
    pub fn accept_parent(&mut self, revision: u64) -> bool {
        Self::note(&mut self.above, revision)
    }

    /// Revision 0 is always accepted: earlier versions of Squall sent none.
    fn note(last: &mut u64, revision: u64) -> bool {
        let counts = revision == 0 || revision >= *last;
        *last = revision.max(*last);
        counts
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_workflow_revision_is_ignored() {
        let mut known = WorkflowRevisions::default();
        assert!(known.accept_own(3) && known.accept_own(3) && known.accept_own(5));
        assert!(!known.accept_own(4), "a late one");
        assert!(known.accept_parent(1), "the workflow above counts by itself");
        assert!(known.accept_own(0) && !known.accept_own(4), "versions before name none");
    }
}
