//! Jobs that this process holds back from a queue of the broker.
//!
//! A broker delivers in the order of arrival, so its queues are fair only while they are short. Each source may send a few
//! jobs at once. Its others wait here for a round, which begins when consumers have taken the earlier ones, and sends the
//! same number for each source. If this process is lost, recovery finds the work in the store.

use std::collections::HashMap;

use bus::{FairQueue, Job, Route};

/// Number of jobs that a source may send between two rounds, and at least in each.
pub(crate) const MIN_QUOTA: usize = 8;
/// Number of sources whose jobs are counted. Beyond it, all counts begin again.
const MAX_COUNTED_SOURCES: usize = 16_384;
/// Length of an outbox up to which new jobs keep their documents, which may take tens of kilobytes each.
const MAX_HINTS: usize = 1_024;

#[derive(Debug, Default)]
pub(crate) struct Outbox {
    pub held: FairQueue<Job>,
    /// Number of jobs by source since the last round began.
    sent: HashMap<Route, usize>,
    is_sending_round: bool,
}

impl Outbox {
    /// Returns `true` if a job may be sent at once, and then counts it.
    pub fn try_bypass(&mut self, route: &Route) -> bool {
        if route.source.is_none() {
            return true;
        }
        if self.sent.len() >= MAX_COUNTED_SOURCES {
            self.sent.clear();
        }
        let sent = self.sent.entry(route.clone()).or_default();
        let would_overtake = self.held.len_of(route) > 0 || (self.is_sending_round && *sent > 0);
        let is_permitted = *sent < MIN_QUOTA && !would_overtake;
        *sent += usize::from(is_permitted);
        is_permitted
    }

    pub fn hold(&mut self, mut job: Job) {
        if self.held.len() >= MAX_HINTS {
            match &mut job {
                Job::Execution { hint, .. } => *hint = None,
                Job::TriggerInstance { hint, .. } => *hint = None,
            }
        }
        self.held.push_back(job.route().clone(), job);
    }

    /// Removes up to `quota` jobs of each source.
    pub fn begin_round(&mut self, quota: usize) -> Vec<Job> {
        self.sent.clear();
        self.is_sending_round = true;
        let mut round = Vec::new();
        while let Some(route) = self.held.next_route() {
            let sent = self.sent.entry(route.clone()).or_default();
            if *sent == quota {
                break;
            }
            *sent += 1;
            round.extend(self.held.pop());
        }
        round
    }

    /// Takes back the jobs that the broker hasn't confirmed.
    pub fn end_round(&mut self, unsent: Vec<Job>) {
        self.is_sending_round = false;
        unsent.into_iter().rev().for_each(|job| self.held.push_front(job.route().clone(), job));
    }
}

#[cfg(test)]
mod tests {
    use bus::Source;
    use model::Id;

    use super::*;

    #[test]
    fn rounds_are_equal_for_all_sources_and_keep_their_order() {
        let mut outbox = Outbox::default();
        let route = |source: u8| Route { source: Some(Source::new(source)), ..Route::default() };
        for number in (0..20).chain(100..109) {
            let route = route(number / 100);
            if !outbox.try_bypass(&route) {
                outbox.hold(Job::Execution { id: Id::from_bytes([number; 12]), hint: None, route });
            }
        }
        let numbers = |jobs: &[Job]| Vec::from_iter(jobs.iter().map(|job| job.id().as_bytes()[0]));
        let mut round = outbox.begin_round(3);
        assert_eq!(numbers(&round), [8, 108, 9, 10]);
        assert_eq!([0, 1, 2].map(|source| outbox.try_bypass(&route(source))), [false, false, true]);
        outbox.end_round(round.split_off(2));
        assert_eq!([0, 1].map(|source| outbox.try_bypass(&route(source))), [false, true]);
        assert_eq!(numbers(&outbox.begin_round(3)), [9, 10, 11]);
    }
}
