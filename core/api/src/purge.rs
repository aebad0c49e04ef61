//! Deletion of old history, and of documents that can't be read. This path is Squall's own.

use model::cluster::garbage_clock::PurgeRequest;
use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;

endpoints! {
    Purge: Api POST "/purge", body: PurgeInput => PurgeOutcome;
    GetPurgeProgress: Api GET "/purge" => PurgeProgress;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(extend("x-validated-by-handler" = true))]
pub enum PurgeInput {
    History(OldHistory),
    Unreadable(UnreadableDocument),
}

/// Records that the garbage collector deletes in the background, except those that are still in use.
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

impl HistoryKind {
    pub const ALL: [Self; 4] = [Self::Executions, Self::TriggerInstances, Self::RuleEnforcements, Self::Tokens];

    /// Returns the part of a stored request that is about this kind.
    pub const fn part_of(self, request: &mut PurgeRequest) -> &mut Option<Timestamp> {
        match self {
            Self::Executions => &mut request.executions,
            Self::TriggerInstances => &mut request.trigger_instances,
            Self::RuleEnforcements => &mut request.rule_enforcements,
            Self::Tokens => &mut request.tokens,
        }
    }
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

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PurgeProgress {
    /// Purges that haven't ended, at most one of each kind.
    pub pending: Vec<PendingPurge>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PendingPurge {
    pub kind: HistoryKind,
    pub before: Timestamp,
    /// Number of records from before that time that still exist.
    pub remaining: u64,
}
