//! Changes of many executions that a user asked for in one request.

use std::collections::HashMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::execution::context::ExecutionContext;
use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

/// Maximum number of failures that an operation keeps with their reasons.
const MAX_FAILURES: usize = 100;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum BulkChange {
    Cancel,
    Pause,
    Resume,
    /// Requests a new execution with the same parameters.
    Rerun,
}

/// An execution that could not be changed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BulkFailure {
    pub execution: Id,
    pub reason: String,
}

/// A change of many executions. A node works on it step by step; if the node is lost, another one goes on.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BulkOperation {
    pub id: Id,
    pub change: BulkChange,
    pub user: String,
    /// Context of the executions that a re-run creates.
    #[serde(default, skip_serializing_if = "ExecutionContext::is_empty")]
    pub context: ExecutionContext,
    pub created_at: Timestamp,
    /// Time at which the last execution was done, or a user stopped the operation.
    pub ended_at: Option<Timestamp>,
    /// Number of executions that the operation is about.
    pub total: u64,
    /// Those that have yet to be changed, in this order.
    pub remaining: Vec<Id>,
    pub changed: u64,
    pub failed: u64,
    /// The first failures.
    pub failures: Vec<BulkFailure>,
    /// Time from which any node may take the operation; absent once it has ended.
    pub check_at: Option<Timestamp>,
}

impl BulkOperation {
    /// Records what came of some executions: `None` for a change, or the reason for a failure. Executions that aren't
    /// remaining were recorded before, by this node or another one.
    pub fn record(&mut self, outcomes: &HashMap<Id, Option<String>>, now: Timestamp) {
        self.remaining.retain(|id| {
            match outcomes.get(id) {
                None => return true,
                Some(None) => self.changed += 1,
                Some(Some(reason)) => {
                    self.failed += 1;
                    if self.failures.len() < MAX_FAILURES {
                        self.failures.push(BulkFailure { execution: *id, reason: reason.clone() });
                    }
                }
            }
            false
        });
        if self.remaining.is_empty() {
            self.end(now);
        }
    }

    /// Ends the operation; executions that remain stay as they are.
    pub fn end(&mut self, now: Timestamp) {
        self.ended_at = self.ended_at.or(Some(now));
        self.check_at = None;
    }
}

resource!(BulkOperation: "bulk_operations", |operation| {
    created_at check_at: Int,
}, [index(&["created_at"]), index(&["check_at"])]);

#[cfg(test)]
mod tests {
    use super::*;

    fn operation(remaining: &[Id]) -> BulkOperation {
        let now = Timestamp::from_micros(1_700_000_000_000_000);
        BulkOperation {
            id: Id::of_content(b"operation"),
            change: BulkChange::Cancel,
            user: "ana".to_owned(),
            context: ExecutionContext::default(),
            created_at: now,
            ended_at: None,
            total: remaining.len() as u64,
            remaining: remaining.to_vec(),
            changed: 0,
            failed: 0,
            failures: Vec::new(),
            check_at: Some(now),
        }
    }

    #[test]
    fn each_execution_counts_once() {
        let [a, b, c] = [b"a", b"b", b"c"].map(|name| Id::of_content(name));
        let mut operation = operation(&[a, b, c]);
        let now = operation.created_at;
        operation.record(&HashMap::from([(a, None), (b, Some("it is over".to_owned()))]), now);
        operation.record(&HashMap::from([(a, None), (b, None)]), now);
        assert_eq!((operation.changed, operation.failed, operation.ended_at), (1, 1, None));
        assert_eq!(operation.failures, [BulkFailure { execution: b, reason: "it is over".to_owned() }]);
        operation.record(&HashMap::from([(c, None)]), now);
        assert_eq!((operation.changed, operation.ended_at, operation.check_at), (2, Some(now), None));
    }

    #[test]
    fn stopped_operation_still_counts_what_was_under_way() {
        let [a, b] = [b"a", b"b"].map(|name| Id::of_content(name));
        let mut operation = operation(&[a, b]);
        let stopped_at = operation.created_at;
        operation.end(stopped_at);
        operation.record(&HashMap::from([(a, None)]), Timestamp::from_micros(i64::MAX));
        assert_eq!((operation.changed, operation.remaining.len()), (1, 1));
        assert_eq!((operation.ended_at, operation.check_at), (Some(stopped_at), None));
    }
}
