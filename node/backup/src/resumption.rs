//! Decides how the work in a restored store continues.

use std::collections::BTreeSet;

use anyhow::Result;
use domain::executions::record::unfinished;
use model::trigger::timer::{Schedule, TimerCursor};
use model::{Execution, Rule, Timestamp, Trigger};
use store::{Batch, Query, Store, StoreExt};

use crate::PausedWorkflow;

/// Number of a rule's ticks at which counting stops.
pub const MAX_COUNTED_TICKS: u64 = 1_000;

#[derive(Debug, Clone, Default)]
pub struct Resumption {
    pub skipped: Vec<SkippedTicks>,
    /// Number of executions that hadn't ended.
    pub unfinished: u64,
    pub paused: Vec<PausedWorkflow>,
    /// Names of the nodes that start nothing until they are uncordoned.
    pub held_nodes: BTreeSet<String>,
}

/// The scheduled times of a rule between the backup and the restore.
#[derive(Debug, Clone)]
pub struct SkippedTicks {
    pub rule: String,
    pub count: u64,
    pub first: Timestamp,
    pub last: Timestamp,
}

pub async fn count_unfinished(store: &dyn Store) -> Result<u64> {
    Ok(store.count_all::<Execution>(&unfinished::with_status(unfinished::statuses())).await?)
}

/// Lets timers resume at `now`. Their ticks since the backup have probably run, though the archive doesn't show it.
pub async fn skip_ticks(store: &dyn Store, now: Timestamp) -> Result<Vec<SkippedTicks>> {
    let cursor = store.read::<TimerCursor>(TimerCursor::singleton_id()).await?;
    let fired = cursor.as_ref().map(|cursor| cursor.at).unwrap_or_default();
    let mut skipped = Vec::new();
    for rule in store.find_all::<Rule>(&Query::all()).await?.into_iter().filter(|rule| rule.enabled) {
        let trigger = store.find_first::<Trigger>(&Query::eq("ref", rule.trigger.as_str())).await?;
        let Some(timer) = trigger.filter(|trigger| trigger.is_timer()) else { continue };
        let Ok(schedule) = Schedule::parse(&timer.type_ref, &timer.parameters, timer.created_at) else { continue };
        // The cursor lags behind the latest ticks, whose times are rounded down to milliseconds.
        let latest = Query::eq("trigger", rule.trigger.as_str()).order(store::Order::Desc("occurrence_time"));
        let latest = store
            .find_first::<model::TriggerInstance>(&latest)
            .await?
            .map(|tick| tick.occurrence_time.saturating_add(std::time::Duration::from_micros(999)));
        let after = fired.max(timer.restarted_at.max(latest).unwrap_or(timer.created_at));
        if let Some((first, last)) = schedule.next_after(after).zip(schedule.latest_between(after, now)) {
            let count = schedule.count_between(after, now, MAX_COUNTED_TICKS);
            skipped.push(SkippedTicks { rule: rule.doc.reference, count, first, last });
        }
    }
    skipped.sort_by(|one, other| one.rule.cmp(&other.rule));
    let mut batch = Batch::new();
    batch.put(cursor.as_ref(), &TimerCursor::new(now));
    store.commit(batch).await?;
    Ok(skipped)
}
