//! Brings the record of one rule up to date.

use std::iter::successors;
use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::storage::conflict_retries::is_overtaken;
use model::rule::schedule::{MAX_TICKS, TickOutcome};
use model::trigger::timer::{Schedule, TimerCursor};
use model::{Id, Rule, ScheduleRecord, Timestamp, Trigger};
use store::{Batch, Query, StoreError, StoreExt};

use super::outcome::{Job, has_no_trace};
use super::{lateness, read};
use crate::Result;

/// Time after a tick or its deadline for the writes of that moment to arrive.
pub(super) const SETTLE_DELAY: Duration = Duration::from_millis(500);
/// Longest interval between checks of a tick whose outcome may change. Until then, it is a tenth of the time without news.
const MAX_OPEN_INTERVAL: Duration = Duration::from_secs(15);
/// Longest interval between checks of any record, after which that of a deleted rule is gone.
const MAX_IDLE_INTERVAL: Duration = Duration::from_secs(24 * 3600);

pub(super) async fn check(services: Arc<Services>, id: Id) -> Result<()> {
    let stored = match services.store.read::<ScheduleRecord>(id).await {
        // The next sweep creates it again.
        Err(StoreError::Corrupt { .. }) => return Ok(services.store.remove::<ScheduleRecord>(id).await.map(drop)?),
        stored => stored?,
    };
    let Some(job) = read_job(&services, id).await? else {
        if stored.is_some() {
            services.store.remove::<ScheduleRecord>(id).await?;
        }
        return Ok(());
    };
    let mut record = stored.as_ref().map_or_else(|| ScheduleRecord::new(id, job.now), |stored| stored.doc.clone());
    let is_changed = record.follow(&job.rule, &job.timer, job.now);
    if !is_changed && record.check_at > job.now {
        return Ok(());
    }
    update_open_ticks(&job, &mut record).await?;
    add_new_ticks(&job, &mut record).await?;
    let reports = lateness::judge(&job, &mut record).await?;
    record.check_at = next_check(&job, &record);
    let mut batch = Batch::new();
    reports.insert_into(batch.put(stored.as_ref(), &record));
    // The next check would derive the same outcomes.
    batch.can_be_lost = !is_changed && reports.is_empty();
    match services.store.commit(batch).await {
        Ok(_) => reports.enqueue(&services).await,
        Err(error) if is_overtaken(&error) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Returns `None` unless the rule exists and has a timer. It bypasses the cache, which may be behind.
async fn read_job(services: &Services, id: Id) -> Result<Option<Job<'_>>> {
    // The trigger is gone if the rule gets another one between the two reads.
    for _ in 0..2 {
        let Some(rule) = read::<Rule>(services, id).await? else { break };
        if let Some(timer) = services.store.find_first::<Trigger>(&Query::eq("ref", rule.trigger.as_str())).await? {
            let schedule = Schedule::parse(&timer.type_ref, &timer.parameters, timer.created_at).ok();
            return Ok(schedule.map(|schedule| Job {
                services,
                rule,
                timer: timer.doc,
                schedule,
                now: services.now(),
            }));
        }
    }
    Ok(None)
}

async fn update_open_ticks(job: &Job<'_>, record: &mut ScheduleRecord) -> Result<()> {
    for known in record.ticks.clone() {
        let Some(instance) = known.open_instance else { continue };
        // Until the timers have passed a missed tick, they may still catch up on it.
        let is_passed = known.outcome == TickOutcome::Missed
            && read::<TimerCursor>(job.services, TimerCursor::singleton_id())
                .await?
                .is_some_and(|timers| timers.at >= known.at);
        let mut tick = job.observe(known.at, instance, known.execution).await?;
        if is_passed && tick.outcome == TickOutcome::Missed {
            tick.open_instance = None;
        }
        record.put(tick, job.now);
    }
    Ok(())
}

async fn add_new_ticks(job: &Job<'_>, record: &mut ScheduleRecord) -> Result<()> {
    let Some(cursor) = &mut record.cursor else { return Ok(()) };
    let (since, after) = (cursor.since, cursor.listed_until);
    cursor.listed_until = after.max(job.now);
    for at in latest_ticks(&job.schedule, after, job.now) {
        let tick = job.observe_scheduled(at).await?;
        if at > since || !has_no_trace(&tick) {
            record.put(tick, job.now);
        }
    }
    Ok(())
}

/// Returns the last [`MAX_TICKS`] times in `(after, until]`, in any order.
fn latest_ticks(schedule: &Schedule, after: Timestamp, until: Timestamp) -> Vec<Timestamp> {
    let forward = successors(schedule.next_after(after), |at| schedule.next_after(*at));
    let first = Vec::from_iter(forward.take_while(|at| *at <= until).take(MAX_TICKS + 1));
    if first.len() <= MAX_TICKS {
        return first;
    }
    let previous = |at: &Timestamp| schedule.latest_between(after, at.saturating_sub(Duration::from_micros(1)));
    successors(schedule.latest_between(after, until), previous).take(MAX_TICKS).collect()
}

fn next_check(job: &Job<'_>, record: &ScheduleRecord) -> Timestamp {
    let interval = if record.ticks.iter().any(|tick| tick.open_instance.is_some()) {
        (job.now.saturating_duration_since(record.changed_at) / 10).clamp(SETTLE_DELAY, MAX_OPEN_INTERVAL)
    } else {
        MAX_IDLE_INTERVAL
    };
    let cursor = record.cursor.as_ref();
    let tick = cursor.and_then(|cursor| job.schedule.next_after(cursor.listed_until));
    let deadline =
        cursor.and_then(|cursor| Some(cursor.expect?.deadline(job.schedule.next_after(cursor.judged_until)?)));
    let events = tick.into_iter().chain(deadline).map(|at| at.saturating_add(SETTLE_DELAY));
    events.fold(job.now.saturating_add(interval), Timestamp::min)
}
