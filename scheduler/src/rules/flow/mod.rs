//! Enforcement of rules with flow control, a mute or a limit on their rate.
//!
//! A decision is committed together with the state of its key, which is a compare-and-set, and with its enforcement and
//! execution. So it is made once, whichever nodes compete and whenever they stop.

mod deadlines;
mod key_counts;
mod key_locks;
mod records;
mod transaction;

use std::time::Duration;

use budget::Budget;
use domain::DomainError;
use domain::rules::flow_control::brakes::rate_of;
use domain::rules::flow_control::events::StoredInstance;
use domain::rules::flow_control::lineage::Lineage;
use domain::rules::flow_control::shared_events::split_payload;
use domain::storage::conflict_retries::ConflictRetries;
use expr::criteria::Element;
use model::rule::key::EventRef;
use model::{Id, Resource, Rule, RuleEnforcement, RuleKey, TriggerInstance, Versioned, jittered};
use store::{Batch, Condition, Query, StoreError, StoreExt};

use super::RulesEngine;
use super::compiled::{CompiledRule, TriggerRules};
use super::enforce::{enforcement_id, record};
use super::reports::Reports;
use crate::Result;
pub(super) use deadlines::check_due_keys;
pub(super) use key_counts::KeyCounts;
pub(super) use key_locks::KeyLocks;
use transaction::Transaction;

/// Number of a list's elements that are decided in one commit. Ids derive from it, so all nodes must use the same.
const CHUNK_ITEMS: usize = 100;
/// Delay after another node has changed a key first.
const CONFLICT_DELAY: Duration = Duration::from_millis(5);

/// The rule that is enforced.
#[derive(Clone, Copy)]
pub(super) struct Target<'a> {
    pub engine: &'a RulesEngine,
    pub rules: &'a TriggerRules,
    pub compiled: &'a CompiledRule,
}

/// Decides about the elements of an event. Returns `true` if `ended` was stored with the last of them.
pub(super) async fn on_event(
    target: Target<'_>,
    instance: &StoredInstance,
    lineage: &Lineage,
    elements: &[Element],
    ended: Option<&Versioned<TriggerInstance>>,
) -> Result<bool> {
    let instance = &if elements.len() > 1 { split_payload(instance.clone()) } else { instance.clone() };
    let number = |element: &Element| element.item.unwrap_or(0) / CHUNK_ITEMS;
    let chunks: Vec<&[Element]> = elements.chunk_by(|a, b| number(a) == number(b)).collect();
    let mut has_ended = false;
    for (nth, elements) in chunks.iter().enumerate() {
        let ended = ended.filter(|_| nth + 1 == chunks.len());
        let marker = enforcement_id(&target.compiled.rule, instance, number(&elements[0]));
        // Another node, or an earlier attempt, may be far ahead.
        if chunks.len() > 1 && target.engine.services.store.read::<RuleEnforcement>(marker).await?.is_some() {
            continue;
        }
        has_ended = Chunk { target, instance, lineage, elements, marker, ended }.enforce().await? && ended.is_some();
    }
    Ok(has_ended)
}

struct Chunk<'a> {
    target: Target<'a>,
    instance: &'a StoredInstance,
    lineage: &'a Lineage,
    elements: &'a [Element],
    /// Id of the chunk's first enforcement. A second commit for the chunk fails, because this id is taken.
    marker: Id,
    ended: Option<&'a Versioned<TriggerInstance>>,
}

impl Chunk<'_> {
    /// Returns `false` if the chunk was decided before, or if its decisions can't be stored.
    async fn enforce(&self) -> Result<bool> {
        let services = &self.target.engine.services;
        let (mut conflicts, before) = (ConflictRetries::default(), Budget::mark());
        loop {
            let attempt = self.attempt().await;
            before.refund();
            match attempt {
                Ok(()) => return Ok(true),
                Err(error @ DomainError::Store(StoreError::Stale { id, collection, .. }))
                    if id == self.instance.id || collection == Rule::COLLECTION.name =>
                {
                    return Err(error);
                }
                Err(error) if is_conflict(&error) => {
                    if services.store.read::<RuleEnforcement>(self.marker).await?.is_some() {
                        return Ok(false);
                    }
                    conflicts.on_conflict(error)?;
                    tokio::time::sleep(jittered(CONFLICT_DELAY)).await;
                }
                Err(DomainError::Store(error @ StoreError::TooLarge { .. })) => {
                    let reason = format!("The executions can't be stored: {error}");
                    let failed = record(services, &self.target.compiled.rule, self.instance, None, Err(reason));
                    let count = Some(self.elements.len() as u64).filter(|count| *count > 1);
                    let failed = RuleEnforcement { id: self.marker, count, ..failed };
                    let (mut reports, mut batch) = (Reports::default(), Batch::new());
                    reports.add_failures(services, vec![&failed], &[]).await?;
                    reports.insert_into(batch.insert_or_ignore(&failed));
                    services.store.commit(batch).await?;
                    reports.enqueue(services).await;
                    return Ok(false);
                }
                Err(error) => return Err(error),
            }
        }
    }

    async fn attempt(&self) -> Result<()> {
        let (engine, rule) = (self.target.engine, &self.target.compiled.rule);
        let selections = self.elements.iter().filter_map(|element| element.selection.as_ref().ok());
        let digests: Vec<Id> =
            selections.filter(|_| rule.flow.has_state()).map(|one| RuleKey::digest_of(rule, &one.key)).collect();
        let mut locks = engine.locks.lock(&digests, rate_of(rule, self.lineage).map(|_| rule.id)).await;
        let mut stored = Vec::new();
        if !digests.is_empty() {
            let query = Query::filter(Condition::In("digest", digests.into_iter().map(Into::into).collect()));
            stored = engine.services.store.find_all::<RuleKey>(&query).await?;
        }
        let mut transaction = Transaction::begin(self.target, stored, Some(self.instance.clone())).await?;
        for Element { item, selection } in self.elements {
            let event = EventRef::new(self.instance, *item);
            match selection {
                Ok(selection) => transaction.decide(&selection.key, Some((event, selection))).await?,
                Err(reason) => transaction.fail(event, reason),
            }
        }
        if !transaction.changes_state() {
            locks.clear();
        }
        let mut batch = Batch::new();
        if let Some(ended) = self.ended {
            batch.update(ended);
        }
        transaction.commit(batch, self.marker).await
    }
}

const fn is_conflict(error: &DomainError) -> bool {
    matches!(error, DomainError::Conflict { .. } | DomainError::Store(StoreError::Stale { .. }))
}
