//! A wait ends only for a reason, and each permitted signal ends exactly one wait.

use std::time::Duration;

use anyhow::Result;
use model::{ResultValue, Status, Timestamp};

use super::{holds, require};
use crate::scenario::{CALLBACK_NAME, DELAY_SECONDS, SIGNAL, TTL_SECONDS, WAIT};
use crate::world::{Work, World};

/// A wait has the status `running` only in the write that completes it.
pub fn on_start(world: &World, wait: &Work) -> Result<()> {
    if wait.action != WAIT {
        return Ok(());
    }
    if let Some(data) = received(wait) {
        let sent = signals_for(world, wait).filter(|signal| signal.parameter("data") == data).count()
            + callbacks_for(world, wait).filter(|(sent, _)| sent == data).count();
        let used = world.all().filter(|other| received(other) == Some(data)).count();
        require!(used <= sent, "signal-counts-once", "{wait} got {data}: sent {sent} times, used {used} times");
    } else {
        let expected = if wait.parameter("signal").is_empty() { Status::Succeeded } else { Status::Timeout };
        require!(wait.status == expected && world.now >= end(wait), "wait-lasts", "{wait} is {}", wait.status);
    }
    holds::on_run(world, wait)
}

pub fn at_end(world: &World) -> Result<()> {
    for wait in world.all().filter(|work| work.action == WAIT && work.has_started && work.status == Status::Timeout) {
        let is_in_time = |signal: &&Work| {
            let is_sent =
                matches!(&signal.result, Some(ResultValue::Inline(result)) if result["delivered"].is_boolean());
            is_sent && signal.end_timestamp < Some(end(wait))
        };
        // A team's signals reach only its own workflows.
        let is_certain = |signal: &&Work| {
            world.run_of_db(wait).is_none()
                && world.setups().all(|setup| signal.requester.may_run(world.scenario, setup, &world.root(wait).action))
        };
        let sent = signals_for(world, wait).filter(is_in_time).filter(is_certain).count()
            + callbacks_for(world, wait).filter(|(_, at)| *at < end(wait)).count();
        let rivals = world.all().filter(|other| Some(other.requested_at()) <= wait.end_timestamp);
        require!(rivals.filter_map(received).count() >= sent, "no-signal-lost", "{wait} timed out beside a signal");
    }
    Ok(())
}

fn signals_for<'a>(world: &'a World, wait: &'a Work) -> impl Iterator<Item = &'a Work> {
    let may_signal = |user| world.upwards(wait).skip(1).any(|workflow| world.could_run(user, &workflow.action));
    world.all().filter(move |work| {
        work.action == SIGNAL
            && work.has_started
            && work.parameter("name") == wait.parameter("signal")
            && may_signal(work.requester)
    })
}

fn callbacks_for<'a>(world: &'a World, wait: &'a Work) -> impl Iterator<Item = &'a (String, Timestamp)> {
    let workflow = world.parent(wait).filter(|_| wait.parameter("signal") == CALLBACK_NAME);
    workflow.into_iter().flat_map(|workflow| &workflow.callbacks)
}

fn end(wait: &Work) -> Timestamp {
    let seconds = if wait.parameter("signal").is_empty() { DELAY_SECONDS } else { TTL_SECONDS.into() };
    wait.requested_at().saturating_add(Duration::from_secs(seconds))
}

/// Returns the data of the signal that a wait took, even if it was canceled afterwards.
fn received(work: &Work) -> Option<&str> {
    match (&work.wait, &work.result) {
        (Some(wait), _) => wait.received.as_ref()?.data.as_str(),
        (None, Some(ResultValue::Inline(result))) if work.action == WAIT => result["data"].as_str(),
        _ => None,
    }
}
