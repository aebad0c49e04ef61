//! Finds the work of a lost node while its queue stays long.
//!
//! A sweep adds nothing to a long queue, so one source's flood would hold up the jobs that other sources have lost.
//! The lost jobs aren't recorded. Repeated passes over the due work therefore enqueue the oldest of every source.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use bus::{Job, Route};
use model::Id;
use tokio::time::Instant;

use super::job_decider::Cursor;

/// Number of jobs that a pass selects of each source, and in all.
const MAX_PER_SOURCE: usize = 256;
const MAX_PER_PASS: usize = 100_000;
/// The pause after a pass is at least this multiple of its duration.
const PAUSE_FACTOR: u32 = 2;

#[derive(Debug)]
pub(super) struct Rescue {
    /// The position of this pass; `None` before it starts.
    pub after: Option<Cursor>,
    starts_at: Instant,
    counts: HashMap<Route, usize>,
    selected: HashSet<Id>,
    /// The selection of the previous pass, whose jobs are in the queue.
    enqueued: HashSet<Id>,
}

impl Rescue {
    pub(super) fn new(starts_at: Instant) -> Self {
        Self { after: None, starts_at, counts: HashMap::new(), selected: HashSet::new(), enqueued: HashSet::new() }
    }

    pub(super) fn is_due(&self, now: Instant) -> bool {
        self.starts_at <= now
    }

    /// Returns `true` if the next job of the pass has to be enqueued.
    pub(super) fn select(&mut self, job: &Job) -> bool {
        if self.selected.len() >= MAX_PER_PASS {
            return false;
        }
        let count = self.counts.entry(job.route().clone()).or_default();
        *count += 1;
        *count <= MAX_PER_SOURCE && self.selected.insert(job.id()) && !self.enqueued.contains(&job.id())
    }

    /// Leaves a job that its queue has rejected to the next pass.
    pub(super) fn forget(&mut self, id: Id) {
        self.selected.remove(&id);
    }

    /// Moves on to the next page, or else to the next pass.
    pub(super) fn advance(&mut self, after: Option<Cursor>, min_pause: Duration, now: Instant) {
        self.after = after;
        if after.is_none() {
            let pause = min_pause.max(now.duration_since(self.starts_at) * PAUSE_FACTOR);
            *self = Self { enqueued: std::mem::take(&mut self.selected), ..Self::new(now + pause) };
        }
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use bus::Source;
    use model::Timestamp;

    use super::*;

    #[test]
    fn passes_select_the_oldest_jobs_of_each_source_once() {
        let now = Instant::now();
        let mut rescue = Rescue::new(now);
        let job = |number: usize| Job::Execution {
            id: Id::derive(&number.to_string(), Timestamp::default(), &[]),
            hint: None,
            route: Route { source: Some(Source::new(number / 1_000)), ..Route::default() },
        };
        let mut pass = |waiting: Range<usize>| {
            let selected: Vec<usize> = waiting.filter(|number| rescue.select(&job(*number))).collect();
            rescue.advance(None, Duration::from_secs(1), now);
            selected
        };
        assert_eq!(pass(0..1_002), Vec::from_iter((0..MAX_PER_SOURCE).chain(1_000..1_002)));
        assert_eq!(pass(1..1_002), [MAX_PER_SOURCE]);
        assert!(pass(1..1_002).is_empty());
        assert!(!rescue.is_due(now));
    }
}
