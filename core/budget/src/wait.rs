//! Charges and computations that wait while the node's memory is used up.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::account::{Budget, charge_beyond, drawn, has_budget, set_aside, try_begin_overdraft};
use crate::limits::{LimitExceeded, limits, node_usage};
use crate::overdraft::OVERDRAFT_DELAY;

/// Time for which work that can be rejected waits.
const ADMISSION_TIMEOUT: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Charges memory for work that is being admitted. Fails with [`LimitExceeded::Node`] if the node doesn't have it soon.
pub async fn try_charge(bytes: usize) -> Result<(), LimitExceeded> {
    let mut since = None;
    loop {
        match charge_beyond(0, bytes) {
            Err(LimitExceeded::Node) if !has_passed(&mut since, ADMISSION_TIMEOUT) => sleep(POLL_INTERVAL).await,
            outcome => return outcome,
        }
    }
}

/// Returns the result of a computation without side effects. If the node's memory wasn't enough for it, the result is
/// dropped, and the computation is repeated once other work has returned memory.
pub async fn compute<T>(mut work: impl FnMut() -> T) -> T {
    let (before, mut since) = (Budget::mark(), None);
    loop {
        match Budget::observe(&mut work) {
            // Without a budget, no turn at exceeding the node's memory ends the wait.
            (_, Some(LimitExceeded::Node)) if has_budget() || !has_passed(&mut since, OVERDRAFT_DELAY * 2) => {
                before.refund();
            }
            (outcome, _) => return outcome,
        }
        wait_for_room(limits().work_memory, &mut since).await;
    }
}

/// Like [`compute`], as a unit of work on a thread that may block.
pub fn compute_blocking<T>(mut work: impl FnMut() -> T) -> T {
    let (mut budget, mut since) = (Budget::default(), None);
    loop {
        let outcome = budget.enter(&mut work);
        if budget.exceeded() != Some(LimitExceeded::Node) {
            return outcome;
        }
        drop(outcome);
        budget = Budget::default();
        while !budget.enter(|| try_end_wait(limits().work_memory, &mut since)) {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Memory of the node that [`load`] keeps for the work on a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Headroom {
    None,
    /// As much again, for a value with which a unit of work begins. Otherwise several units would fill the node with their
    /// values, and then all wait for memory to continue.
    Equal,
}

/// Reads a value whose size is known only afterwards, and charges it. If the node's memory isn't enough, the value is
/// dropped and read again later. At most half of the budget is charged: the value was accepted before, and the work on it
/// needs the rest.
pub async fn load<T, E, F>(mut read: impl FnMut() -> F, size: fn(&T) -> usize, headroom: Headroom) -> Result<T, E>
where
    F: Future<Output = Result<T, E>>,
{
    let mut since = None;
    loop {
        let value = read().await?;
        let bytes = size(&value).min(limits().work_memory / 2);
        let kept = if headroom == Headroom::Equal { 2 * bytes } else { 0 };
        if set_aside(kept).and_then(|()| charge_beyond(0, bytes)) != Err(LimitExceeded::Node) {
            return Ok(value);
        }
        drop(value);
        wait_for_room(bytes.max(kept), &mut since).await;
    }
}

/// Charges memory for work on data that was accepted before, at most all that the budget has left. Waits while the
/// node's memory isn't enough.
pub async fn charge(bytes: usize) {
    let (bytes, mut since) = (bytes.min(Budget::remaining()), None);
    while charge_beyond(0, bytes) == Err(LimitExceeded::Node) {
        wait_for_room(bytes, &mut since).await;
    }
}

async fn wait_for_room(bytes: usize, since: &mut Option<Instant>) {
    loop {
        sleep(POLL_INTERVAL).await;
        if try_end_wait(bytes, since) {
            return;
        }
    }
}

/// Returns `true` if the node has room, or if the budget has waited for [`OVERDRAFT_DELAY`] and gets a turn at exceeding
/// the limit.
fn try_end_wait(bytes: usize, since: &mut Option<Instant>) -> bool {
    (has_passed(since, OVERDRAFT_DELAY) && try_begin_overdraft()) || has_room(bytes)
}

/// Returns `true` if the node has `bytes` left, or no other budget has drawn any.
fn has_room(bytes: usize) -> bool {
    node_usage() <= drawn() || node_usage() + bytes <= limits().node_memory
}

/// Returns `true` if `time` has passed since the first call with this `since`.
fn has_passed(since: &mut Option<Instant>, time: Duration) -> bool {
    since.get_or_insert_with(Instant::now).elapsed() >= time
}
