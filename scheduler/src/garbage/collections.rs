//! Deletion by age.
//!
//! Queries are ordered by the time field that they filter on. So the store uses that field's index, and doesn't scan
//! the whole history by id. Each continues at the time where the one before ended: MongoDB keeps deleted entries in
//! its indexes for minutes, and would step over all of them again for each batch.

use std::collections::HashSet;
use std::time::Duration;

use domain::executions::run::rule_keys;
use model::execution::idempotency::IdempotencyRecord;
use model::execution::wait::KeptSignal;
use model::route::incident::Incident;
use model::trigger::webhook::{WebhookDelivery, WebhookRejections};
use model::{
    AuditEntry, BulkOperation, Collection, ConfigDuration, Execution, Id, Key, KeyValue, Keys, OutboxMessage,
    OutputChunk, RecoveryAttempt, Resource, RuleEnforcement, RuleMute, RunnerLease, Timestamp, Token, TriggerInstance,
};
use store::{Batch, Condition, Document, Order, Query, StoreError, Write, WriteOutcome};
use tokio::time::Instant;

use super::executions::StuckWorkflows;
use super::{CollectError, Collector, Result};
use crate::queue::pause;
use crate::settings::GarbageSettings;

/// Time for which the outbox keeps messages. It gives up those that it can't send for half of it.
pub(super) const MESSAGE_RETENTION: ConfigDuration = ConfigDuration::days(2);
/// Time for which undelivered messages are reported, and can be retried.
pub(super) const FAILED_MESSAGE_RETENTION: ConfigDuration = ConfigDuration::days(7);
/// Time for which records of attempts that never ended, and leases of runners, are kept. Recovery needs them for minutes.
pub(super) const RECOVERY_RETENTION: ConfigDuration = ConfigDuration::days(1);
/// Time for which mutes are kept after their end, for dry runs.
pub(super) const MUTE_RETENTION: ConfigDuration = ConfigDuration::days(1);
/// A commit that deletes takes this many times as long as the pause after it. A fixed rate would fall behind a store that
/// takes new documents faster.
const WORK_TO_PAUSE_RATIO: u32 = 4;

/// A collection, and the field with the time that decides when its documents are deleted.
#[derive(Clone, Copy)]
pub(super) struct Kind {
    collection: &'static Collection,
    field: &'static str,
    /// Returns the keys of a document; none if it can't be read.
    keys: fn(Document) -> Keys,
}

impl Kind {
    const fn new<T: Resource>(field: &'static str) -> Self {
        Self {
            collection: T::COLLECTION,
            field,
            keys: |document| document.into_resource::<T>().map(|read| read.doc.keys()).unwrap_or_default(),
        }
    }
}

pub(super) const EXECUTIONS: Kind = Kind::new::<Execution>("start_timestamp");
pub(super) const OUTPUTS: Kind = Kind::new::<OutputChunk>("timestamp");
pub(super) const TRIGGER_INSTANCES: Kind = Kind::new::<TriggerInstance>("occurrence_time");
pub(super) const RULE_ENFORCEMENTS: Kind = Kind::new::<RuleEnforcement>("enforced_at");
pub(super) const RULE_MUTES: Kind = Kind::new::<RuleMute>("until");
pub(super) const TOKENS: Kind = Kind::new::<Token>("expiry");
pub(super) const AUDIT_ENTRIES: Kind = Kind::new::<AuditEntry>("timestamp");
/// Some messages to the chat may still wait, if the chat was turned off.
pub(super) const MESSAGES: Kind = Kind::new::<OutboxMessage>("created_at");
pub(super) const FAILED_MESSAGES: Kind = Kind::new::<OutboxMessage>("failed_at");
pub(super) const BULK_OPERATIONS: Kind = Kind::new::<BulkOperation>("created_at");
pub(super) const RECOVERY_ATTEMPTS: Kind = Kind::new::<RecoveryAttempt>("started_at");
pub(super) const RUNNER_LEASES: Kind = Kind::new::<RunnerLease>("at");
const NAMED_REQUESTS: Kind = Kind::new::<IdempotencyRecord>("expires_at");
const INCIDENTS: Kind = Kind::new::<Incident>("expires_at");
const SIGNALS: Kind = Kind::new::<KeptSignal>("expires_at");
const WEBHOOK_DELIVERIES: Kind = Kind::new::<WebhookDelivery>("expires_at");
const WEBHOOK_REJECTIONS: Kind = Kind::new::<WebhookRejections>("expires_at");

/// A collection, and the name of one of its fields.
type CollectionField = (&'static Collection, &'static str);

impl GarbageSettings {
    /// Returns the settings for history: name, value, and the collection with the field whose time decides.
    pub fn of_history(&self) -> [(&'static str, Option<ConfigDuration>, CollectionField); 3] {
        [
            ("action_executions_ttl", self.action_executions_ttl, EXECUTIONS),
            ("trigger_instances_ttl", self.trigger_instances_ttl, TRIGGER_INSTANCES),
            ("rule_enforcements_ttl", self.rule_enforcements_ttl, RULE_ENFORCEMENTS),
        ]
        .map(|(name, ttl, kind)| (name, ttl, (kind.collection, kind.field)))
    }
}

impl Collector {
    /// Deletes the documents of a kind from before a time. Executions go with everything that belongs to them.
    pub(super) async fn delete_older(&self, kind: Kind, than: Timestamp, stuck: &mut StuckWorkflows) -> Result<u64> {
        if kind.collection == EXECUTIONS.collection {
            self.executions(than, stuck).await
        } else {
            self.delete_by_age(kind, than).await
        }
    }

    async fn delete_by_age(&self, kind: Kind, than: Timestamp) -> Result<u64> {
        let Kind { collection, field, .. } = kind;
        let mut query = older(field, than).limit(self.settings.batch);
        if collection == TRIGGER_INSTANCES.collection || collection == BULK_OPERATIONS.collection {
            // The others haven't ended.
            query = query.and(Condition::Absent("check_at"));
        }
        if (collection, field) == (MESSAGES.collection, MESSAGES.field) {
            query = query.and(Condition::Absent(FAILED_MESSAGES.field));
        }
        let needed = if collection == TRIGGER_INSTANCES.collection {
            rule_keys::awaited_events(&self.services, than).await?
        } else {
            HashSet::new()
        };
        let (mut deleted, mut page, mut skipped) = (0, query.clone(), 0);
        loop {
            let mut ids = self.services.store.ids(collection, &page.clone().offset(skipped)).await?;
            let Some(&last) = ids.last() else { return Ok(deleted) };
            let is_full = ids.len() as u64 >= self.settings.batch;
            skipped += ids.extract_if(.., |id| needed.contains(id)).count() as u64;
            if !ids.is_empty() {
                if is_full && let Some(time) = self.time_of(kind, last).await? {
                    (page, skipped) = (query.clone().and(Condition::Ge(field, time)), 0);
                }
                deleted += self.delete(collection, &ids).await?;
            }
            if !is_full {
                return Ok(deleted);
            }
        }
    }

    async fn time_of(&self, kind: Kind, id: Id) -> Result<Option<Key>> {
        let keys = self.services.store.get(kind.collection, id).await?.map(kind.keys).unwrap_or_default();
        Ok(keys.into_iter().find_map(|(field, time)| (field == kind.field).then_some(time)))
    }

    /// Deletes expired signals, incidents, idempotency records, those of deliveries to webhooks, and the login tests of
    /// deleted hosts.
    pub(super) async fn named_requests(&self) -> Result<u64> {
        let now = self.services.now();
        Ok(self.delete_by_age(NAMED_REQUESTS, now).await?
            + self.delete_by_age(INCIDENTS, now).await?
            + self.delete_by_age(SIGNALS, now).await?
            + self.delete_by_age(WEBHOOK_DELIVERIES, now).await?
            + self.delete_by_age(WEBHOOK_REJECTIONS, now).await?
            + domain::hosts::last_tests::delete_orphans(&self.services).await?)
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

    /// Deletes by id under the duty's fence, then leaves the store to others for a moment.
    pub(super) async fn delete(&self, collection: &'static Collection, ids: &[Id]) -> Result<u64> {
        let mut batch = Batch::with_fence(self.fence.clone());
        batch.writes.extend(ids.iter().map(|id| Write::Delete { collection, id: *id, rev: None }));
        let began = Instant::now();
        let applied = self.services.store.commit(batch).await?;
        let deleted = applied.iter().filter(|applied| **applied == WriteOutcome::Deleted).count() as u64;
        metrics::counter!("squall_garbage_deleted_total", "collection" => collection.name).increment(deleted);
        self.rest_after(began).await?;
        Ok(deleted)
    }

    /// Pauses in proportion to the time since a deletion `began`.
    pub(super) async fn rest_after(&self, began: Instant) -> Result<()> {
        let rest = self.settings.batch_delay.max(began.elapsed() / WORK_TO_PAUSE_RATIO);
        if pause(rest, &self.stop).await { Ok(()) } else { Err(CollectError::Stopped) }
    }

    /// Pauses as the rate limit requires after `count` documents.
    pub(super) async fn pace(&self, count: u64) -> Result<()> {
        let rest = Duration::from_secs_f64(count as f64 / self.settings.rate.max(1) as f64);
        if pause(rest, &self.stop).await { Ok(()) } else { Err(CollectError::Stopped) }
    }
}

/// Returns a query for the documents whose `field` is earlier than `than`, oldest first.
fn older(field: &'static str, than: Timestamp) -> Query {
    Query::filter(Condition::Lt(field, than.into())).order(Order::Asc(field))
}
