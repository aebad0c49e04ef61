//! Compares ticks with their rule's expectation.

use std::time::Duration;

use domain::executions::show::view::web_url;
use domain::triggers::LATE_TRIGGER;
use model::resource::to_object;
use model::rule::schedule::{Expectation, TickOutcome, TickRecord};
use model::trigger::reports::LateTick;
use model::trigger::timer::TimerCursor;
use model::{Id, ScheduleRecord, Timestamp, TriggerInstance};
use store::{Condition, Order, Query, StoreExt};

use super::check::SETTLE_DELAY;
use super::outcome::Job;
use crate::Result;
use crate::rules::reports::{Reports, rule_url};

/// Number of ticks that one check judges. The next check follows at once if more are due.
const MAX_JUDGED_TICKS: usize = 100;
/// Missed ticks are counted up to this number.
const MAX_COUNTED_TICKS: u64 = 10_000;

/// Moves the cursor past the ticks that have succeeded or reached their deadlines. Returns the events for the late ones.
pub(super) async fn judge(job: &Job<'_>, record: &mut ScheduleRecord) -> Result<Reports> {
    let mut reports = Reports::default();
    let Some((mut cursor, expect)) = record.cursor.clone().zip(job.rule.expect) else { return Ok(reports) };
    let due_until = job.now.saturating_sub(expect.success_within.0).saturating_sub(SETTLE_DELAY);
    let brakes = job.services.catalog.brakes().await?;
    for _ in 0..MAX_JUDGED_TICKS {
        let Some(at) = job.schedule.next_after(cursor.judged_until) else { break };
        let tick = match record.tick(at) {
            Some(tick) if at <= due_until || expect.is_met_by(tick) => tick.clone(),
            None if at <= due_until => job.observe_scheduled(at).await?,
            _ => break,
        };
        let last = if tick.outcome == TickOutcome::Missed { last_missed(job, at, due_until).await? } else { at };
        cursor.judged_until = last;
        let is_muted = tick.outcome == TickOutcome::Muted
            || brakes.mutes.iter().any(|mute| mute.covers(&job.rule, "", expect.deadline(last)));
        if is_muted || expect.is_met_by(&tick) {
            continue;
        }
        for listed in &mut record.ticks {
            listed.is_late |= (at..=last).contains(&listed.at);
        }
        let count = 1 + job.schedule.count_between(at, last, MAX_COUNTED_TICKS - 1);
        let id = Id::derive("late-tick", expect.deadline(at), &[&job.rule.id.to_string(), &at.to_string()]);
        let mut late = describe(job, expect, &tick, count);
        if tick.outcome == TickOutcome::Missed && may_catch_up(job, last).await? {
            late.cause = format!(
                "No success within {}: the job hasn't started, because Squall's timers weren't running. They may still catch up, so check its schedule before you run it by hand",
                expect.success_within
            );
        }
        reports.add(job.services, &job.rule, id, LATE_TRIGGER, to_object(&late)).await?;
    }
    record.cursor = Some(cursor);
    Ok(reports)
}

/// Returns `true` until the timers have passed a tick.
async fn may_catch_up(job: &Job<'_>, at: Timestamp) -> Result<bool> {
    let timers = super::read::<TimerCursor>(job.services, TimerCursor::singleton_id()).await?;
    Ok(job.timer.parameters.get("catch_up").is_none_or(|mode| mode != "none")
        && timers.is_none_or(|timers| timers.at < at))
}

/// Returns the last of the ticks up to `until` that were missed in a row, so that an outage causes one event.
async fn last_missed(job: &Job<'_>, first: Timestamp, until: Timestamp) -> Result<Timestamp> {
    let later = Query::eq("trigger", job.timer.reference.as_str())
        .and(Condition::Gt("occurrence_time", first.into()))
        .order(Order::Asc("occurrence_time"));
    let fired = job.services.store.find_first::<TriggerInstance>(&later).await?;
    let end = fired.map_or(until, |fired| until.min(fired.occurrence_time.saturating_sub(Duration::from_micros(1))));
    Ok(job.schedule.latest_between(first, end).unwrap_or(first))
}

fn describe(job: &Job<'_>, expect: Expectation, tick: &TickRecord, count: u64) -> LateTick {
    let state = match tick.outcome {
        TickOutcome::Waiting => "is still waiting",
        TickOutcome::Running => "is still running",
        TickOutcome::Succeeded => "succeeded too late",
        TickOutcome::Failed => "failed",
        TickOutcome::Canceled => "was canceled",
        TickOutcome::NotStarted => "couldn't start",
        TickOutcome::Skipped | TickOutcome::Muted => "was skipped",
        TickOutcome::Missed => "was missed",
    };
    let summary = if count > 1 { format!("{count} runs were missed") } else { format!("the job {state}") };
    let detail = match &tick.cause {
        // The error of an execution may belong to another team.
        Some(cause) if tick.execution.is_none() => format!(" ({cause})"),
        None if tick.outcome == TickOutcome::Missed => " while Squall's timers weren't running".to_owned(),
        _ => String::new(),
    };
    LateTick {
        rule: job.rule.reference.clone(),
        pack: job.rule.pack.clone(),
        action_ref: job.rule.action.reference.clone(),
        scheduled_at: tick.at,
        deadline: expect.deadline(tick.at),
        outcome: tick.outcome,
        count,
        execution_id: tick.execution,
        cause: format!("No success within {}: {summary}{detail}", expect.success_within),
        web_url: tick.execution.map_or_else(|| rule_url(job.services, &job.rule), |id| web_url(job.services, id)),
    }
}
