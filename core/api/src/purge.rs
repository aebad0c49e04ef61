//! Deletion of old history, and of documents that can't be read. This path is Squall's own.

use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;

endpoints! {
    Purge: Api POST "/purge", body: PurgeInput => PurgeOutcome;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(extend("x-validated-by-handler" = true))]
pub enum PurgeInput {
    History(OldHistory),
    Unreadable(UnreadableDocument),
}

/// Records that the garbage collector deletes within a minute, except those that are still in use.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OldHistory {
    pub kind: HistoryKind,
    pub before: Timestamp,
    /// Only count the records.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum HistoryKind {
    Executions,
    TriggerInstances,
    RuleEnforcements,
    Tokens,
}

/// A document that can't be read, as the log names it. It is deleted at once.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnreadableDocument {
    pub collection: String,
    pub id: Id,
    /// Only check that the document exists and can't be read.
    #[serde(default)]
    pub dry_run: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PurgeOutcome {
    /// Number of records that match.
    pub found: u64,
}
