//! Launches that were carried out and are still in the outbox.

use std::collections::HashMap;

use model::{Id, Timestamp};
use parking_lot::Mutex;

/// Maximum number of launches of one step that can wait. More of them are worth a transaction.
const MAX_LAUNCHES: usize = 8;
const MAX_WORKFLOWS: usize = 10_000;

/// Launches by workflow, with the time since which they wait.
type Waiting = HashMap<Id, (Timestamp, Vec<Id>)>;

/// Launches that were carried out, by workflow. The next commit of the workflow removes them from the outbox, which saves
/// a transaction for each task. If none follows soon, the engine's loop removes them. It is `None` while the loop doesn't
/// run, as on nodes that only deliver messages: there, nothing can wait.
#[derive(Debug, Default)]
pub struct Acknowledgements(Mutex<Option<Waiting>>);

impl Acknowledgements {
    /// Lets launches wait from now on.
    pub fn open(&self) {
        self.0.lock().get_or_insert_default();
    }

    /// Lets no more launches wait, and returns those of all workflows that do.
    pub fn close(&self) -> Vec<(Id, Vec<Id>)> {
        let waiting = self.0.lock().take().unwrap_or_default();
        waiting.into_iter().map(|(workflow, (_, launches))| (workflow, launches)).collect()
    }

    /// Adds launches. Returns `false` if they can't wait.
    pub fn add(&self, workflow: Id, launches: &[Id], now: Timestamp) -> bool {
        let mut waiting = self.0.lock();
        let Some(waiting) = waiting.as_mut() else { return false };
        let has_room = launches.len() <= MAX_LAUNCHES && waiting.len() < MAX_WORKFLOWS;
        if has_room && !launches.is_empty() {
            waiting.entry(workflow).or_insert_with(|| (now, Vec::new())).1.extend(launches);
        }
        has_room
    }

    /// Removes and returns the launches of a workflow.
    pub fn take(&self, workflow: Id) -> Vec<Id> {
        let found = self.0.lock().as_mut().and_then(|waiting| waiting.remove(&workflow));
        found.map(|(_, launches)| launches).unwrap_or_default()
    }

    /// Removes and returns the launches of all workflows that have waited since `time` or longer.
    pub fn take_since(&self, time: Timestamp) -> Vec<(Id, Vec<Id>)> {
        let mut waiting = self.0.lock();
        let Some(waiting) = waiting.as_mut() else { return Vec::new() };
        let old = waiting.extract_if(|_, (since, _)| *since <= time);
        old.map(|(workflow, (_, launches))| (workflow, launches)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn launches_wait_for_a_commit_or_until_they_are_old() {
        let [one, other] = [b"one", b"two"].map(|name| Id::of_content(name));
        let at = Timestamp::from_micros;
        let waiting = Acknowledgements::default();
        assert!(!waiting.add(one, &[one], at(0)), "nobody would remove it");
        waiting.open();
        assert!(
            waiting.add(one, &[one], at(1)) && waiting.add(one, &[other], at(5)) && waiting.add(other, &[one], at(3))
        );
        assert!(!waiting.add(one, &[one; MAX_LAUNCHES + 1], at(6)), "they are worth a transaction");
        assert_eq!(waiting.take_since(at(2)), [(one, vec![one, other])]);
        assert_eq!((waiting.take(one), waiting.take(other)), (Vec::new(), vec![one]));
        assert!(waiting.take_since(at(9)).is_empty());
        assert!(waiting.add(one, &[other], at(7)));
        assert_eq!(waiting.close(), [(one, vec![other])]);
        assert!(!waiting.add(one, &[one], at(8)) && waiting.take(one).is_empty());
    }
}
