//! Registry of the executions that run on this node, used to stop them.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use bus::Source;
use domain::cluster::jobs::source_of;
use model::{Execution, Id};
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::handover::Handover;
use crate::stop::{StopReason, StopReceiver, StopSender};

#[derive(Debug)]
struct ActiveAttempt {
    stopper: StopSender,
    handover: Arc<Handover>,
    session: u64,
    /// `None` until it is claimed.
    action: Option<RunningAction>,
}

/// An execution that this node has claimed.
#[derive(Debug, Clone)]
pub struct RunningAction {
    pub id: Id,
    pub label: String,
    pub source: Source,
    pub started: Instant,
}

/// Running executions by id.
#[derive(Debug, Default)]
pub struct ActiveAttempts {
    entries: Mutex<HashMap<Id, ActiveAttempt>>,
}

/// Entry in [`ActiveAttempts`], removed on drop.
pub struct Registration<'a> {
    running: &'a ActiveAttempts,
    id: Id,
}

impl ActiveAttempts {
    /// Registers an execution. If it already runs here, returns the epoch of its session as the error.
    pub fn register(&self, id: Id, session: u64) -> Result<(Registration<'_>, StopReceiver), u64> {
        let (stopper, stop) = StopReceiver::new();
        match self.entries.lock().entry(id) {
            std::collections::hash_map::Entry::Occupied(entry) => Err(entry.get().session),
            std::collections::hash_map::Entry::Vacant(entry) => {
                entry.insert(ActiveAttempt { stopper, handover: stop.handover().clone(), session, action: None });
                metrics::gauge!("squall_executions_running").increment(1.0);
                Ok((Registration { running: self, id }, stop))
            }
        }
    }

    pub fn record_claim(&self, execution: &Execution) {
        let (id, label, source) = (execution.id, execution.label(), source_of(execution));
        if let Some(entry) = self.entries.lock().get_mut(&id) {
            entry.action = Some(RunningAction { id, label, source, started: Instant::now() });
        }
    }

    /// Returns the claimed executions, oldest first.
    pub fn actions(&self) -> Vec<RunningAction> {
        let mut actions = Vec::from_iter(self.entries.lock().values().filter_map(|entry| entry.action.clone()));
        actions.sort_by_key(|action| action.started);
        actions
    }

    /// Returns the executions that lose nothing when this node stops.
    pub fn durable(&self) -> BTreeSet<Id> {
        self.entries.lock().iter().filter(|(_, entry)| entry.handover.is_possible()).map(|(id, _)| *id).collect()
    }

    /// Returns the number of executions that would end with this node.
    pub fn count_bound(&self) -> usize {
        self.entries.lock().values().filter(|entry| !entry.handover.is_possible()).count()
    }

    pub fn hand_over_durable(&self) {
        self.entries.lock().values().for_each(|entry| entry.handover.request());
    }

    pub fn stop(&self, id: Id, reason: StopReason) {
        if let Some(entry) = self.entries.lock().get(&id) {
            entry.stopper.stop(reason);
        }
    }

    pub fn stop_all(&self, reason: StopReason) {
        for entry in self.entries.lock().values() {
            entry.stopper.stop(reason);
        }
    }

    /// Stops the executions that were claimed under other sessions than those with these epochs.
    pub fn stop_other_sessions(&self, epochs: &BTreeSet<u64>) {
        for entry in self.entries.lock().values().filter(|entry| !epochs.contains(&entry.session)) {
            entry.stopper.stop(StopReason::SessionLost);
        }
    }

    pub fn has_session(&self, epoch: u64) -> bool {
        self.entries.lock().values().any(|entry| entry.session == epoch)
    }

    pub fn contains(&self, id: Id) -> bool {
        self.entries.lock().contains_key(&id)
    }

    pub fn count(&self) -> usize {
        self.entries.lock().len()
    }

    pub fn ids(&self) -> Vec<Id> {
        self.entries.lock().keys().copied().collect()
    }
}

impl Drop for Registration<'_> {
    fn drop(&mut self) {
        self.running.entries.lock().remove(&self.id);
        metrics::gauge!("squall_executions_running").decrement(1.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::Timestamp;

    #[test]
    fn runs_are_stopped_by_id_and_by_session() {
        let running = ActiveAttempts::default();
        let id = |n: i64| Id::fresh(Timestamp::from_micros(n));
        let (old, new) = (id(1), id(2));
        let (kept, stop_old) = running.register(old, 1).unwrap();
        let (_new, stop_new) = running.register(new, 2).unwrap();
        assert!(running.register(old, 2).is_err_and(|session| session == 1));
        running.stop_other_sessions(&BTreeSet::from([2]));
        assert_eq!((stop_old.reason(), stop_new.reason()), (Some(StopReason::SessionLost), None));
        running.stop(new, StopReason::Cancel);
        assert_eq!(stop_new.reason(), Some(StopReason::Cancel));
        drop(kept);
        assert_eq!(running.ids(), [new]);
    }
}
