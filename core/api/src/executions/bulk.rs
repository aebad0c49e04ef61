//! Changes of many executions by one request.

pub use model::{BulkChange, BulkFailure};
use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::ExecutionFilter;

/// A change of the executions that either `match` or `ids` selects.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BulkRequest {
    pub change: BulkChange,
    #[serde(rename = "match")]
    pub matching: Option<BulkMatch>,
    pub ids: Option<Vec<String>>,
    /// Change nothing if more executions than this match.
    pub at_most: Option<u64>,
}

/// Conditions as the list of executions takes them. Unknown and empty ones are rejected.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct BulkMatch {
    /// An id, or its first eight or more digits.
    pub id: Option<String>,
    #[serde(flatten)]
    pub conditions: ExecutionFilter,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BulkCount {
    /// Number of executions that would be changed.
    pub count: u64,
    /// Number of others that match, but that the caller may not change.
    pub not_permitted: u64,
    /// Maximum number of executions that one request can change.
    pub max: u64,
}

/// A change of many executions, which continues after the request.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BulkOperation {
    pub id: Id,
    pub change: BulkChange,
    pub user: String,
    pub created_at: Timestamp,
    /// Null until all executions are done, or a user stops the operation.
    pub ended_at: Option<Timestamp>,
    pub total: u64,
    pub changed: u64,
    pub failed: u64,
    /// The first 100 failures.
    pub failures: Vec<BulkFailure>,
}

impl From<model::BulkOperation> for BulkOperation {
    fn from(operation: model::BulkOperation) -> Self {
        let model::BulkOperation { id, change, user, created_at, ended_at, total, changed, failed, failures, .. } =
            operation;
        Self { id, change, user, created_at, ended_at, total, changed, failed, failures }
    }
}
