//! Identity of a workflow, from which the ids of its parts are derived.

use model::{Id, Timestamp};

/// Id and creation time of a workflow. They are stored beside the state, not in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Identity {
    pub id: Id,
    pub created: Timestamp,
}

impl Identity {
    /// Derives the id of a part of the workflow from its kind and its numbers within the workflow.
    pub fn derive(&self, kind: &str, numbers: &[u64]) -> Id {
        let parts: Vec<String> =
            std::iter::once(self.id.to_string()).chain(numbers.iter().map(u64::to_string)).collect();
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        Id::derive(kind, self.created, &parts)
    }

    /// Returns the id of the task execution for the task instance `seq`.
    pub fn task_execution(&self, seq: u32) -> Id {
        self.derive("task-execution", &[seq.into()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_those_that_stored_workflows_have() {
        let identity = Identity { id: Id::from_bytes([7; 12]), created: Timestamp::from_micros(1_700_000_000_000_000) };
        assert_eq!(identity.task_execution(3).to_string(), "6553f10030e24a778ca34b35");
    }
}
