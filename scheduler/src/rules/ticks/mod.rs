//! Keeps the [`ScheduleRecord`] of each timer's rule, and reports late ticks.
//!
//! A record derives from the schedule and from what the store has for each tick. So it also covers ticks that never
//! fired, and starting a job never waits for it. Every rules engine does this; of competing checks, one commits.

mod check;
mod lateness;
mod outcome;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use budget::Budget;
use bus::{ContentChange, ContentChanges};
use domain::storage::conflict_retries::{ConflictRetries, is_overtaken};
use domain::{DomainError, Services};
use model::rule::schedule::{TickOutcome, TickRecord};
use model::trigger::timer;
use model::{Id, Resource, Rule, ScheduleRecord, Trigger, TriggerInstance};
use rand::seq::SliceRandom;
use store::{Batch, Condition, Order, Query, StoreError, StoreExt};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::Result;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between searches for rules whose change went unnoticed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// Also the number of due records that are checked for each poll, which bounds the load.
const PAGE_SIZE: u64 = 500;
const CONCURRENCY: usize = 8;

/// Never returns.
pub(super) async fn watch(services: &Arc<Services>) {
    let mut changes = ContentChanges::new(&*services.bus, &[Rule::COLLECTION.name]);
    let (mut changed, mut sweep_at) = (HashSet::new(), Instant::now());
    loop {
        if sweep_at <= Instant::now() {
            match find_changed(services, &mut changed).await {
                Ok(()) => sweep_at = Instant::now() + SWEEP_INTERVAL,
                Err(error) => log(&error),
            }
        }
        if let Err(error) = check_all(services, &mut changed).await {
            log(&error);
        }
        let poll_at = Instant::now() + POLL_INTERVAL;
        while Instant::now() < poll_at
            && let Ok(item) = timeout_at(poll_at, changes.next()).await
        {
            match item {
                ContentChange::Document(id) => _ = changed.insert(id),
                ContentChange::Unknown => sweep_at = Instant::now(),
            }
        }
    }
}

fn log(error: &DomainError) {
    // Readiness reports an outage of the store.
    if !matches!(error, DomainError::Store(error) if error.is_retryable()) {
        tracing::warn!(%error, "can't check the ticks of rules now; trying again");
    }
}

/// Adds the rules of timers whose records are absent or out of date.
async fn find_changed(services: &Services, changed: &mut HashSet<Id>) -> Result<()> {
    let (query, mut after) = (Query::filter(Condition::among("type", timer::TYPES)).limit(PAGE_SIZE), None);
    while let Some(page) = services.store.next_page::<Trigger>(query.clone(), &mut after).await? {
        let timers: HashMap<String, Trigger> =
            page.into_iter().map(|timer| (timer.reference.clone(), timer.doc)).collect();
        let (query, mut after) = (Query::filter(Condition::among("trigger", timers.keys())).limit(PAGE_SIZE), None);
        while let Some(rules) = services.store.next_page::<Rule>(query.clone(), &mut after).await? {
            let of_rules = Query::filter(Condition::IdIn(rules.iter().map(|rule| rule.id).collect()));
            let records = services.store.find_all::<ScheduleRecord>(&of_rules).await?;
            let mut records: HashMap<Id, ScheduleRecord> =
                records.into_iter().map(|record| (record.id, record.doc)).collect();
            for rule in rules {
                let known = records.get_mut(&rule.id).zip(timers.get(&rule.trigger));
                if known.is_none_or(|(record, timer)| record.follow(&rule, timer, services.now())) {
                    changed.insert(rule.id);
                }
            }
        }
    }
    Ok(())
}

/// Checks the records of the changed rules, and those that have been due longest.
async fn check_all(services: &Arc<Services>, changed: &mut HashSet<Id>) -> Result<()> {
    let due = Query::filter(Condition::Le("check_at", services.now().into())).order(Order::Asc("check_at"));
    changed.extend(services.store.ids(ScheduleRecord::COLLECTION, &due.limit(PAGE_SIZE)).await?);
    let (mut rules, mut checks) = (Vec::from_iter(changed.drain()), JoinSet::new());
    // Nodes that have found the same records begin with different ones.
    rules.shuffle(&mut rand::rng());
    loop {
        while checks.len() < CONCURRENCY
            && let Some(rule) = rules.pop()
        {
            checks.spawn(Budget::unit(check::check(services.clone(), rule)));
        }
        match checks.join_next().await {
            None => return Ok(()),
            Some(Ok(Ok(()))) => {}
            Some(Ok(Err(error))) => log(&error),
            Some(Err(error)) => tracing::error!(%error, "the check of a rule's ticks failed"),
        }
    }
}

/// Adds a request to run a rule now to its record. May be repeated.
pub(super) async fn add_manual(services: &Services, rule: Id, instance: &TriggerInstance) -> Result<()> {
    let mut races = ConflictRetries::default();
    loop {
        let stored = match services.store.read::<ScheduleRecord>(rule).await {
            Err(StoreError::Corrupt { .. }) => return Ok(()),
            stored => stored?,
        };
        let now = services.now();
        let mut record = stored.as_ref().map_or_else(|| ScheduleRecord::new(rule, now), |stored| stored.doc.clone());
        let tick = TickRecord::new(instance.occurrence_time, TickOutcome::Waiting);
        record.put(TickRecord { open_instance: Some(instance.id), ..tick }, now);
        record.check_at = now;
        let mut batch = Batch::new();
        batch.put(stored.as_ref(), &record);
        if races.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

/// Reads a document. One that can't be parsed, which the store has reported, counts as absent.
async fn read<T: Resource>(services: &Services, id: Id) -> Result<Option<T>> {
    match services.store.read::<T>(id).await {
        Err(StoreError::Corrupt { .. }) => Ok(None),
        found => Ok(found?.map(|found| found.doc)),
    }
}
