//! The record of a route's messages about a job, which decides whether the next outcome is worth another.
//!
//! Outcomes count by the time at which they happened, so one that is repeated or overtaken changes nothing.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::resource::{index, resource};
use crate::{Id, Timestamp};

/// Number of incidents within [`FLAPPING_INTERVAL`] from which a job counts as flapping.
const MAX_INCIDENTS: u32 = 5;
/// A flapping job has recovered only after this time without a problem.
const FLAPPING_INTERVAL: Duration = Duration::from_secs(3600);
/// Time for which a record outlasts its last problem. Some jobs run once a year.
const RETENTION: Duration = Duration::from_secs(400 * 24 * 3600);

/// A job's problem, in the order of severity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Problem {
    Late,
    Failed,
}

/// The reason for a message about a problem.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Alert {
    First,
    Reminder,
}

/// The latest incident of one job on one route.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    pub id: Id,
    /// The worst problem that was reported; `None` once the job has recovered.
    pub problem: Option<Problem>,
    pub since: Timestamp,
    /// Time of the latest problem, or of the recovery.
    at: Timestamp,
    reported_at: Timestamp,
    /// Number of incidents since `counted_since`.
    count: u32,
    counted_since: Timestamp,
}

resource!(Incident: "incidents", |incident| {
    "expires_at": Int = incident.at.saturating_add(RETENTION),
}, [index(&["expires_at"])]);

impl Incident {
    /// Returns the record of a job that has had no problem.
    pub fn new(id: Id) -> Self {
        let never = Timestamp::default();
        Self { id, problem: None, since: never, at: never, reported_at: never, count: 0, counted_since: never }
    }

    pub const fn is_flapping(&self) -> bool {
        self.count >= MAX_INCIDENTS
    }

    /// Records a problem that happened `at`, and returns the message that is due.
    pub fn on_problem(
        &mut self,
        problem: Problem,
        at: Timestamp,
        remind_every: Duration,
        now: Timestamp,
    ) -> Option<Alert> {
        let is_latest = at > self.at;
        self.at = self.at.max(at);
        let alert = match self.problem {
            None if is_latest => {
                if at.saturating_duration_since(self.counted_since) >= FLAPPING_INTERVAL {
                    (self.count, self.counted_since) = (0, at);
                }
                (self.count, self.since) = (self.count + 1, at);
                Alert::First
            }
            Some(known) if problem > known && at >= self.since => Alert::First,
            Some(_) if is_latest && now.saturating_duration_since(self.reported_at) >= remind_every => Alert::Reminder,
            _ => return None,
        };
        (self.problem, self.reported_at) = (self.problem.max(Some(problem)), now);
        Some(alert)
    }

    /// Records a success, and returns `true` if it ends the incident.
    pub fn on_success(&mut self, at: Timestamp) -> bool {
        let calm = if self.is_flapping() { FLAPPING_INTERVAL } else { Duration::ZERO };
        let has_recovered = self.problem.is_some() && at > self.at.saturating_add(calm);
        if has_recovered {
            (self.problem, self.at) = (None, at);
        }
        has_recovered
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{Rng, SeedableRng};

    use super::*;

    #[test]
    fn any_history_has_few_messages_and_hides_no_problem() {
        const HOUR: Duration = Duration::from_secs(3600);
        for seed in 0..200 {
            let mut random = StdRng::seed_from_u64(seed);
            let (mut incident, mut now) = (Incident::new(Id::of_content(b"job")), Timestamp::from_micros(1 << 50));
            let apply = |incident: &mut Incident, (outcome, at): (Option<Problem>, Timestamp), now| match outcome {
                Some(problem) => incident.on_problem(problem, at, HOUR, now).is_some(),
                None => incident.on_success(at),
            };
            let (mut history, mut messages) = (Vec::new(), Vec::new());
            for _ in 0..500 {
                now = now.saturating_add(Duration::from_secs(random.random_range(1..10 + 5 * seed)));
                let event = ([None, Some(Problem::Late), Some(Problem::Failed)][random.random_range(0..3)], now);
                messages.extend(apply(&mut incident, event, now).then_some(event));
                if event.0.is_some() {
                    let (reported, at) = *messages.last().unwrap();
                    assert!(reported.is_some() && now.saturating_duration_since(at) < HOUR, "seed {seed}");
                }
                history.push(event);
                let (before, repeated) = (incident.clone(), history[random.random_range(0..history.len())]);
                assert!(!apply(&mut incident, repeated, now) && incident == before, "seed {seed}");
            }
            // An hour overlaps two intervals, and an incident has up to three messages.
            let limit = 2 * 3 * MAX_INCIDENTS as usize;
            assert!(messages.windows(limit + 1).all(|some| some[limit].1.saturating_duration_since(some[0].1) >= HOUR));
            incident.on_success(now.saturating_add(2 * HOUR));
            assert_eq!(incident.problem, None, "seed {seed}");
        }
    }
}
