//! Deletion by age.
//!
//! Queries are ordered by the time field that they filter on. So the store uses that field's index, and doesn't scan
//! the whole history by id.

use std::time::Duration;

use model::idempotency::IdempotencyRecord;
use model::webhook::WebhookDelivery;
use model::{
    AuditEntry, BulkOperation, ChatMessage, Collection, ConfigDuration, Execution, Id, KeyValue, OutputChunk,
    RecoveryAttempt, Resource, RuleEnforcement, RuleMute, RunnerLease, Timestamp, Token, TriggerInstance,
};
use store::{Batch, Condition, Order, Query, StoreError, Write, WriteOutcome};

use super::executions::StuckWorkflows;
use super::{CollectError, Collector, Result};
use crate::queue::pause;
use crate::settings::GarbageSettings;

/// Time for which messages to the chat are kept. The outbox gives up those that it can't send for half of it.
pub(super) const CHAT_MESSAGE_RETENTION: ConfigDuration = ConfigDuration::days(2);
/// Time for which records of attempts that never ended, and leases of runners, are kept. Recovery needs them for minutes.
pub(super) const RECOVERY_RETENTION: ConfigDuration = ConfigDuration::days(1);
/// Time for which mutes are kept after their end, for dry runs.
pub(super) const MUTE_RETENTION: ConfigDuration = ConfigDuration::days(1);

/// A collection, and the field with the time that decides when its documents are deleted.
pub(super) type Kind = (&'static Collection, &'static str);

pub(super) const EXECUTIONS: Kind = (Execution::COLLECTION, "start_timestamp");
pub(super) const OUTPUTS: Kind = (OutputChunk::COLLECTION, "timestamp");
pub(super) const TRIGGER_INSTANCES: Kind = (TriggerInstance::COLLECTION, "occurrence_time");
pub(super) const RULE_ENFORCEMENTS: Kind = (RuleEnforcement::COLLECTION, "enforced_at");
pub(super) const RULE_MUTES: Kind = (RuleMute::COLLECTION, "until");
pub(super) const TOKENS: Kind = (Token::COLLECTION, "expiry");
pub(super) const AUDIT_ENTRIES: Kind = (AuditEntry::COLLECTION, "timestamp");
/// Some messages to the chat may still wait, if the chat was turned off.
pub(super) const CHAT_MESSAGES: Kind = (ChatMessage::COLLECTION, "created_at");
pub(super) const BULK_OPERATIONS: Kind = (BulkOperation::COLLECTION, "created_at");
pub(super) const RECOVERY_ATTEMPTS: Kind = (RecoveryAttempt::COLLECTION, "started_at");
pub(super) const RUNNER_LEASES: Kind = (RunnerLease::COLLECTION, "at");

impl GarbageSettings {
    /// Returns the settings for history: name, value, and the collection with the field whose time decides.
    pub fn of_history(&self) -> [(&'static str, Option<ConfigDuration>, Kind); 3] {
        [
            ("action_executions_ttl", self.action_executions_ttl, EXECUTIONS),
            ("trigger_instances_ttl", self.trigger_instances_ttl, TRIGGER_INSTANCES),
            ("rule_enforcements_ttl", self.rule_enforcements_ttl, RULE_ENFORCEMENTS),
        ]
    }
}

impl Collector {
    /// Deletes the documents of a kind from before a time. Executions go with everything that belongs to them.
    pub(super) async fn delete_older(&self, kind: Kind, than: Timestamp, stuck: &mut StuckWorkflows) -> Result<u64> {
        let (collection, field) = kind;
        if kind == EXECUTIONS {
            return self.executions(than, stuck).await;
        }
        let mut query = older(field, than);
        if kind == TRIGGER_INSTANCES || kind == BULK_OPERATIONS {
            // The others haven't ended.
            query = query.and(Condition::Absent("check_at"));
        }
        self.delete_found(collection, &query).await
    }

    /// Deletes expired idempotency records, and those of deliveries to webhooks.
    pub(super) async fn named_requests(&self) -> Result<u64> {
        let expired = older("expires_at", self.services.now());
        let requests = self.delete_found(IdempotencyRecord::COLLECTION, &expired).await?;
        Ok(requests + self.delete_found(WebhookDelivery::COLLECTION, &expired).await?)
    }

    /// Deletes expired datastore keys, except those that are set again meanwhile.
    pub(super) async fn expired_keys(&self) -> Result<u64> {
        let mut deleted = 0;
        loop {
            let query = older("expire_timestamp", self.services.now()).limit(self.settings.batch);
            let found = self.services.store.find(KeyValue::COLLECTION, &query).await?;
            let full = found.len() as u64 == self.settings.batch;
            for pair in found {
                let mut batch = Batch::with_fence(self.fence.clone());
                batch.delete::<KeyValue>(pair.id, Some(pair.rev));
                match self.services.store.commit(batch).await {
                    Ok(_) => deleted += 1,
                    Err(StoreError::Stale { .. }) => {}
                    Err(error) => return Err(error.into()),
                }
            }
            if !full {
                return Ok(deleted);
            }
            self.pace(self.settings.batch).await?;
        }
    }

    /// Deletes the documents that the query finds, in batches.
    pub(super) async fn delete_found(&self, collection: &'static Collection, query: &Query) -> Result<u64> {
        let mut deleted = 0;
        loop {
            let ids = self.services.store.ids(collection, &query.clone().limit(self.settings.batch)).await?;
            if !ids.is_empty() {
                deleted += self.delete(collection, &ids).await?;
            }
            if (ids.len() as u64) < self.settings.batch {
                return Ok(deleted);
            }
        }
    }

    /// Deletes by id under the duty's fence, then pauses as the rate limit requires.
    pub(super) async fn delete(&self, collection: &'static Collection, ids: &[Id]) -> Result<u64> {
        let mut batch = Batch::with_fence(self.fence.clone());
        batch.writes.extend(ids.iter().map(|id| Write::Delete { collection, id: *id, rev: None }));
        let applied = self.services.store.commit(batch).await?;
        let deleted = applied.iter().filter(|applied| **applied == WriteOutcome::Deleted).count() as u64;
        metrics::counter!("squall_garbage_deleted_total", "collection" => collection.name).increment(deleted);
        self.pace(ids.len() as u64).await?;
        Ok(deleted)
    }

    pub(super) async fn pace(&self, count: u64) -> Result<()> {
        let rest = Duration::from_secs_f64(count as f64 / self.settings.rate.max(1) as f64);
        if pause(rest, &self.stop).await { Ok(()) } else { Err(CollectError::Stopped) }
    }
}

/// Returns a query for the documents whose `field` is earlier than `than`, oldest first.
fn older(field: &'static str, than: Timestamp) -> Query {
    Query::filter(Condition::Lt(field, than.into())).order(Order::Asc(field))
}
