//! No limit of a task, a policy or a rule is exceeded at any instant.

use std::time::Duration;

use anyhow::Result;

use super::require;
use crate::scenario::{DELAY_SECONDS, Effect, Throttle, WhileRunning};
use crate::world::{Work, World};

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    let Some(rule) = world.scenario.rule.as_ref().filter(|_| work.is_firing()) else { return Ok(()) };
    // Events that wait for an execution pass the throttle earlier than they fire.
    let is_throttled =
        rule.throttle == Some(Throttle::OnceWithin) && rule.while_running.is_none_or(|mode| mode == WhileRunning::Skip);
    for earlier in world.all().filter(|other| other.is_firing() && other.id != work.id && other.host() == work.host()) {
        require!(earlier.target != work.target, "event-fires-once", "{earlier} and {work} are for the same alert");
        let gap = work.requested_at().saturating_duration_since(earlier.requested_at());
        // An execution that a policy cancels doesn't use up the window.
        let has_counted = earlier.has_started || earlier.is_unfinished();
        let is_in_window = has_counted
            && gap + Duration::from_millis(100) < Duration::from_secs(DELAY_SECONDS)
            && world.alert_of(earlier).is_some_and(|alert| !alert.is_resolved);
        require!(!(is_throttled && is_in_window), "throttle", "{work} follows {earlier} after {gap:?}");
    }
    Ok(())
}

pub fn on_start(world: &World, work: &Work) -> Result<()> {
    let active = |is_peer: &dyn Fn(&Work) -> bool| {
        world.all().filter(|other| other.has_started && other.is_unfinished() && is_peer(other)).count()
    };
    if let Some(limit) = world.task_of(work).and_then(|task| task.concurrency) {
        let count = active(&|other| other.parent == work.parent && other.task_name() == work.task_name());
        require!(count <= limit, "item-concurrency", "{work} is one of {count} items in progress");
    }
    if let Some(size) = world.task_of(work).and_then(|task| task.batch) {
        let batch = |item: &Work| Some(item.task()?.1? / size as u64);
        let count = active(&|other| {
            other.parent == work.parent && other.task_name() == work.task_name() && batch(other) != batch(work)
        });
        require!(count == 0, "one-batch", "{work} starts beside {count} items of another batch");
    }
    for effect in world.effects_on(work) {
        let holds = match effect {
            Effect::DelayAbove(limit) | Effect::CancelAbove(limit) => {
                active(&|other| other.stored.action == work.stored.action) <= limit
            }
            Effect::OnePerHost => {
                active(&|other| other.stored.action == work.stored.action && other.host() == work.host()) <= 1
            }
            // All runs share one host. While a locked execution runs, only the workflows above it may hold that host
            // too.
            Effect::LocksHosts => {
                let is_above = |other: &Work| world.downwards(other).any(|below| below.id == work.id);
                let is_locking = |other: &Work| world.effects_on(other).any(|effect| effect == Effect::LocksHosts);
                active(&|other| other.id != work.id && is_locking(other) && !is_above(other)) == 0
            }
            Effect::DelayInMinute(_) | Effect::CancelInMinute(_) | Effect::NeedsApproval => continue,
            Effect::Retries(limit) => work.retry_count() <= limit,
        };
        require!(holds, "policy-limit", "{work} exceeds {effect:?}");
    }
    if work.belongs_to_rule() && world.scenario.rule.as_ref().is_some_and(|rule| rule.while_running.is_some()) {
        let count = active(&|other| other.belongs_to_rule() && other.host() == work.host());
        require!(count <= 1, "one-per-key", "{work} is one of {count} executions for {}", work.host());
    }
    Ok(())
}
