//! The part of the node's memory that running actions may hold.
//!
//! An attempt keeps its execution in memory for as long as the action runs, which may be hours. So attempts have a quota,
//! which leaves the rest to requests, events and workflows. An execution that doesn't fit stays in the store, without a
//! slot or a job, and is enqueued again when its turn has come. If this node stops before, recovery finds it.

use std::collections::VecDeque;
use std::time::Duration;

use bus::{Bus, Job, Queue, Route};
use model::Id;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;

/// Memory up to which an attempt needs no part of the quota, and never waits. The number of slots bounds their total.
const MAX_EXEMPT_BYTES: usize = 2 << 20;
/// Maximum number of waiters that are kept in order. Recovery enqueues the others.
const MAX_WAITERS: usize = 10_000;
/// Time for which room is kept for a waiter that was enqueued. Another node may get its job.
const TURN_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct MemoryQuota {
    max_bytes: usize,
    state: Mutex<State>,
    released: Notify,
}

#[derive(Debug, Default)]
struct State {
    used: usize,
    waiters: VecDeque<Waiter>,
}

#[derive(Debug)]
struct Waiter {
    execution: Id,
    route: Route,
    bytes: usize,
    enqueued_at: Option<Instant>,
}

/// Memory of one attempt, which is released on drop.
pub struct HeldMemory<'a> {
    quota: &'a MemoryQuota,
    bytes: usize,
}

impl MemoryQuota {
    pub fn new(max_bytes: usize) -> Self {
        Self { max_bytes, state: Mutex::default(), released: Notify::new() }
    }

    /// Acquires memory if that leaves room for all earlier waiters. Otherwise the execution becomes a waiter.
    pub fn try_acquire(&self, execution: Id, route: &Route, bytes: usize) -> Option<HeldMemory<'_>> {
        if bytes <= MAX_EXEMPT_BYTES {
            return Some(HeldMemory { quota: self, bytes: 0 });
        }
        // An attempt that is alone always fits.
        let bytes = bytes.min(self.max_bytes);
        let mut state = self.state.lock();
        let place = state.waiters.iter().take_while(|waiter| waiter.execution != execution).count();
        let ahead: usize = state.waiters.iter().take(place).map(|waiter| waiter.bytes).sum();
        if state.used + ahead + bytes <= self.max_bytes {
            state.waiters.remove(place);
            state.used += bytes;
            return Some(HeldMemory { quota: self, bytes });
        }
        let waiter = Waiter { execution, route: route.clone(), bytes, enqueued_at: None };
        if let Some(known) = state.waiters.get_mut(place) {
            *known = waiter;
        } else if place < MAX_WAITERS {
            tracing::info!(bytes, "waiting for memory: running actions hold their half of limits.node_memory");
            state.waiters.push_back(waiter);
        }
        None
    }

    /// Enqueues waiters as room becomes free. Never returns.
    pub async fn enqueue_waiters(&self, bus: &dyn Bus) {
        loop {
            for (id, route) in self.begin_turns() {
                if let Err(error) = bus.enqueue(Queue::Run, Job::Execution { id, hint: None, route }).await {
                    tracing::debug!(execution = %id, %error, "left to recovery");
                }
            }
            let has_waiters = !self.state.lock().waiters.is_empty();
            tokio::select! {
                () = self.released.notified() => {}
                () = tokio::time::sleep(TURN_TIMEOUT), if has_waiters => {}
            }
        }
    }

    /// Returns the waiters that fit now, and forgets those that haven't used their turn.
    fn begin_turns(&self) -> Vec<(Id, Route)> {
        let mut state = self.state.lock();
        state.waiters.retain(|waiter| waiter.enqueued_at.is_none_or(|at| at.elapsed() < TURN_TIMEOUT));
        let (mut needed, mut due) = (state.used, Vec::new());
        for waiter in &mut state.waiters {
            needed += waiter.bytes;
            if needed <= self.max_bytes && waiter.enqueued_at.is_none() {
                waiter.enqueued_at = Some(Instant::now());
                due.push((waiter.execution, waiter.route.clone()));
            }
        }
        due
    }
}

impl Drop for HeldMemory<'_> {
    fn drop(&mut self) {
        if self.bytes > 0 {
            self.quota.state.lock().used -= self.bytes;
            self.quota.released.notify_one();
        }
    }
}
