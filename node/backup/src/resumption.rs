//! Decides how the work in a restored store continues.

use std::collections::BTreeSet;

use anyhow::Result;
use domain::executions::control::restore_pause;
use domain::executions::record::unfinished;
use model::trigger::timer::{Schedule, TimerCursor};
use model::{Execution, Id, Rule, Timestamp, Trigger};
use store::{Batch, Query, Store, StoreExt};

use crate::PausedWorkflow;

/// Number of a rule's ticks at which counting stops.
pub const MAX_COUNTED_TICKS: u64 = 1_000;
/// Number of continuing executions that are listed.
const MAX_LISTED: usize = 20;

#[derive(Debug, Clone, Default)]
pub struct Resumption {
    pub skipped: Vec<SkippedTicks>,
    /// Number of executions that hadn't ended.
    pub unfinished: u64,
    pub paused: Vec<PausedWorkflow>,
    pub continuing: Continuing,
    /// Names of the nodes that start nothing until they are uncordoned.
    pub held_nodes: BTreeSet<String>,
}

/// The outermost executions that go on without anybody's decision.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Continuing {
    /// The oldest ones, each with its action.
    pub listed: Vec<(Id, String)>,
    pub unlisted: u64,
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

/// Finds the executions that may repeat work. The interrupted workflows must have been paused.
pub async fn find_continuing(store: &dyn Store) -> Result<Continuing> {
    let query = unfinished::with_status(unfinished::statuses());
    let mut continuing = Continuing::default();
    let mut after = None;
    while let Some(page) = store.next_page::<Execution>(query.clone(), &mut after).await? {
        for execution in page.into_iter().filter(|execution| can_start_work(execution)) {
            if continuing.listed.len() < MAX_LISTED {
                continuing.listed.push((execution.id, execution.doc.action));
            } else {
                continuing.unlisted += 1;
            }
        }
    }
    Ok(continuing)
}

/// Returns `true` for an outermost workflow that the restore hasn't paused, and for an action that hasn't begun.
fn can_start_work(execution: &Execution) -> bool {
    let is_open = execution.action_is_workflow || execution.status.is_unclaimed();
    execution.parent.is_none() && is_open && !restore_pause::awaits_decision(execution)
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

#[cfg(test)]
mod tests {
    use model::Status;
    use serde_json::json;
    use store::SqliteStore;

    use super::*;
    use crate::interrupted::tests::{put, put_nested};

    #[tokio::test]
    async fn workflows_and_waiting_actions_continue_unless_they_are_paused() {
        let store = SqliteStore::temporary().await.unwrap();
        let rollout = put(&store, "rollout", Status::Running, json!({})).await;
        put_nested(&store, "nested", rollout).await;
        put(&store, "waiting", Status::Delayed, json!({"action_is_workflow": false})).await;
        put(&store, "running", Status::Running, json!({"action_is_workflow": false})).await;
        put(&store, "done", Status::Succeeded, json!({})).await;
        let paused = put(&store, "paused", Status::Running, json!({})).await;
        let mut paused = store.read::<Execution>(paused).await.unwrap().unwrap();
        restore_pause::apply(&mut paused.doc, Timestamp::default()).unwrap();
        store.update(paused).await.unwrap();

        let continuing = find_continuing(&store).await.unwrap();
        let actions = BTreeSet::from_iter(continuing.listed.iter().map(|(_, action)| action.as_str()));
        assert_eq!((actions, continuing.unlisted), (BTreeSet::from(["rollout", "waiting"]), 0));

        for number in 0..MAX_LISTED {
            put(&store, &format!("more{number}"), Status::Running, json!({})).await;
        }
        let continuing = find_continuing(&store).await.unwrap();
        assert_eq!((continuing.listed.len(), continuing.unlisted), (MAX_LISTED, 2));
    }
}
