//! Checks of keys that are due: windows that end, queues that can move on, and state that has expired.
//!
//! Every rules engine does this, so it needs no majority of the Raft group. Of competing checks, one commits.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use budget::Budget;
use domain::cluster::crash_guard::{Work, guard};
use domain::rules::flow_control::decider::discard;
use domain::{DomainError, Services};
use model::{GuardOutcome, Id, Resource, Rule, RuleKey, Versioned};
use rand::seq::SliceRandom;
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};
use tokio::task::JoinSet;

use super::records::Records;
use super::transaction::{ACTIVE_CHECK_INTERVAL, Transaction, cancel_marked, still_active};
use super::{Target, is_conflict};
use crate::Result;
use crate::rules::RulesEngine;

/// Longest interval between searches for due keys.
pub(super) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Shortest interval between them.
const MIN_INTERVAL: Duration = Duration::from_millis(10);
const PAGE_SIZE: u64 = 512;
const CONCURRENCY: usize = 32;
const INACTIVE: &str = "the rule was disabled or deleted";

/// Never returns.
pub(in crate::rules) async fn check_due_keys(engine: &Arc<RulesEngine>) {
    loop {
        engine.events.remove_idle();
        let delay = check_page(engine).await.unwrap_or_else(|error| {
            // Readiness reports an outage of the store.
            if !matches!(&error, DomainError::Store(error) if error.is_retryable()) {
                tracing::warn!(%error, "can't check the keys of rules now; trying again");
            }
            POLL_INTERVAL
        });
        let _ = tokio::time::timeout(delay, engine.services.due_rule_keys.notified()).await;
        tokio::time::sleep(MIN_INTERVAL).await;
    }
}

/// Checks the keys that have been due longest. Returns the time until the next search.
async fn check_page(engine: &Arc<RulesEngine>) -> Result<Duration> {
    let services = &engine.services;
    metrics::gauge!("squall_rules_suspended").set(services.catalog.brakes().await?.suspensions.len() as f64);
    let due_within = |time| {
        Query::filter(Condition::Le("check_at", services.now().saturating_add(time).into()))
            .order(Order::Asc("check_at"))
    };
    let Some(next) = services.store.find(RuleKey::COLLECTION, &due_within(POLL_INTERVAL).limit(1)).await?.pop() else {
        return Ok(POLL_INTERVAL);
    };
    let mut due = services.store.ids(RuleKey::COLLECTION, &due_within(Duration::ZERO).limit(PAGE_SIZE)).await?;
    if due.is_empty() {
        return Ok(next
            .into_resource::<RuleKey>()?
            .check_at
            .saturating_duration_since(services.now())
            .min(POLL_INTERVAL));
    }
    // Nodes that have found the same keys begin with different ones.
    due.shuffle(&mut rand::rng());
    let (mut checks, mut delay) = (JoinSet::new(), POLL_INTERVAL);
    loop {
        while checks.len() < CONCURRENCY
            && let Some(id) = due.pop()
        {
            checks.spawn(Budget::unit(check(engine.clone(), id)));
        }
        match checks.join_next().await {
            None => return Ok(delay),
            Some(Ok(Ok(true))) => delay = Duration::ZERO,
            Some(Ok(Ok(false))) => {}
            Some(Ok(Err(error))) if is_conflict(&error) => delay = Duration::ZERO,
            Some(Ok(Err(error))) => tracing::warn!(%error, "can't check a key of a rule now; trying again"),
            Some(Err(error)) => tracing::error!(%error, "the check of a rule's key failed"),
        }
    }
}

/// Returns `false` if the key has to be checked again later.
async fn check(engine: Arc<RulesEngine>, id: Id) -> Result<bool> {
    let services = &engine.services;
    let key = match services.store.read::<RuleKey>(id).await {
        Ok(Some(key)) if key.check_at <= services.now() => key,
        Ok(_) => return Ok(true),
        // The store has reported it. It would block its key for good.
        Err(StoreError::Corrupt { .. }) => return Ok(services.store.remove::<RuleKey>(id).await?),
        Err(error) => return Err(error.into()),
    };
    match guard(services, Work::Rules(id), key.check_at, Box::pin(advance(&engine, &key))).await? {
        GuardOutcome::Done(Err(DomainError::Store(
            error @ (StoreError::TooLarge { .. } | StoreError::Corrupt { .. }),
        ))) => delete(services, &key, &error.to_string()).await.map(|()| true),
        GuardOutcome::Done(done) => done,
        GuardOutcome::Postponed => Ok(false),
        GuardOutcome::GivenUp(reason) => delete(services, &key, &reason).await.map(|()| true),
    }
}

async fn advance(engine: &RulesEngine, key: &Versioned<RuleKey>) -> Result<bool> {
    let services = &engine.services;
    // The cache may be behind, which must not cost a key its state.
    let Some(rule) = services.store.read::<Rule>(key.rule.id).await? else {
        return delete(services, key, INACTIVE).await.map(|()| true);
    };
    if !rule.enabled {
        // Its executions count again if it is enabled before they end.
        let unfinished = still_active(services, std::slice::from_ref(key)).await?;
        return clear(services, key, &unfinished, INACTIVE).await.map(|()| true);
    }
    if services.catalog.trigger(&rule.trigger).await?.is_none() {
        return delete(services, key, "the rule's trigger was deleted").await.map(|()| true);
    }
    let rules = engine.rules.get(services, &rule.trigger).await?;
    let compiled = rules.as_ref().and_then(|rules| rules.rules.iter().find(|compiled| *compiled.rule == rule.doc));
    let Some((rules, compiled)) = rules.as_deref().zip(compiled) else {
        services.catalog.forget::<Rule>();
        return Ok(false);
    };
    let _locks = engine.locks.lock(&[key.digest], rule.flow.max_rate.map(|_| rule.id)).await;
    let mut transaction = Transaction::begin(Target { engine, rules, compiled }, vec![key.clone()], None).await?;
    transaction.decide(&key.key, None).await?;
    transaction.commit(Batch::new(), Id::fresh(services.now())).await.map(|()| true)
}

async fn delete(services: &Services, key: &Versioned<RuleKey>, reason: &str) -> Result<()> {
    clear(services, key, &HashSet::new(), reason).await
}

/// Drops the waiting events of a key, and records why. Deletes the key unless it has executions that are to be `kept`.
async fn clear(services: &Services, key: &Versioned<RuleKey>, kept: &HashSet<Id>, reason: &str) -> Result<()> {
    cancel_marked(services, key).await?;
    let mut cleared = key.clone();
    cleared.doc.state.active.retain(|active| kept.contains(&active.id));
    cleared.doc.check_at = services.now().saturating_add(ACTIVE_CHECK_INTERVAL);
    let (mut records, mut batch) = (Records::new(key.rule.clone(), services.now()), Batch::new());
    discard(&mut cleared.doc.state, reason).into_iter().for_each(|decision| records.add(&key.key, decision));
    records.insert_into(&mut batch, Id::fresh(services.now()));
    if cleared.state.active.is_empty() {
        batch.delete::<RuleKey>(key.id, Some(key.rev));
    } else {
        batch.update(&cleared);
    }
    services.store.commit(batch).await?;
    records.on_committed();
    Ok(())
}
