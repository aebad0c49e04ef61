//! The record of a route's messages about a job, which decides whether the next outcome is worth another.
//!
//! Outcomes count by the time at which they happened, so one that is repeated or overtaken changes nothing.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::resource::{index, resource};
use crate::{Id, OutboxMessage, Timestamp};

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
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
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
    /// For a key: the record of its whole rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule: Option<Id>,
    /// The success of a flapping job, which ends the incident unless a problem follows soon.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    succeeded_at: Option<Timestamp>,
    /// The message that will report that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovery: Option<Box<OutboxMessage>>,
    /// Set if the last message said that a slow run has ended.
    #[serde(default)]
    pub is_late_success_reported: bool,
}

resource!(Incident: "incidents", |incident| {
    "expires_at": Int = incident.at.saturating_add(incident.retention()),
    "open_key_of": Text = incident.problem.and(incident.rule).map(|rule| rule.to_string()),
    "recovers_at": Int = incident.recovers_at(),
}, [index(&["expires_at"]), index(&["open_key_of"]).sparse(), index(&["recovers_at"]).sparse()]);

impl Incident {
    /// Returns the record of a job that has had no problem.
    pub fn new(id: Id) -> Self {
        let never = Timestamp::default();
        Self {
            id,
            problem: None,
            since: never,
            at: never,
            reported_at: never,
            count: 0,
            counted_since: never,
            rule: None,
            succeeded_at: None,
            recovery: None,
            is_late_success_reported: false,
        }
    }

    /// Returns the key that all messages about the incident have.
    pub fn key(&self) -> String {
        format!("{}-{}", self.id, self.since.as_micros())
    }

    /// Most keys never come back.
    const fn retention(&self) -> Duration {
        if self.rule.is_some() && self.problem.is_none() { FLAPPING_INTERVAL } else { RETENTION }
    }

    pub fn recovers_at(&self) -> Option<Timestamp> {
        self.succeeded_at.map(|_| self.at.saturating_add(FLAPPING_INTERVAL))
    }

    /// Ends the incident of a flapping job that has had no problem since its success, and returns the message about it.
    pub fn on_calm(&mut self, now: Timestamp) -> Option<Box<OutboxMessage>> {
        self.recovers_at().filter(|at| *at <= now)?;
        (self.at, self.problem) = (self.succeeded_at.take()?, None);
        self.recovery.take()
    }

    /// Returns the time for the next message. The clocks of two nodes must not change the order of their messages.
    pub fn message_time(&self, now: Timestamp) -> Timestamp {
        now.max(self.reported_at.saturating_add(Duration::from_millis(1)))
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
        if self.succeeded_at.take_if(|success| *success < at).is_some() {
            self.recovery = None;
        }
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
        self.problem = self.problem.max(Some(problem));
        self.reported_at = self.message_time(now);
        self.is_late_success_reported = false;
        Some(alert)
    }

    /// Records a success, and returns `true` if it ends the incident.
    pub fn on_success(&mut self, at: Timestamp) -> bool {
        let calm = if self.is_flapping() { FLAPPING_INTERVAL } else { Duration::ZERO };
        let has_recovered = self.problem.is_some() && at > self.at.saturating_add(calm);
        if has_recovered {
            (self.problem, self.at, self.succeeded_at, self.recovery) = (None, at, None, None);
        } else if self.problem.is_some() && at > self.at {
            self.succeeded_at = self.succeeded_at.max(Some(at));
        }
        has_recovered
    }
}

#[cfg(test)]
mod tests {
    use rand::rngs::StdRng;
    use rand::{RngExt, SeedableRng};

    use super::*;

    #[test]
    fn flapping_job_recovers_without_another_run() {
        let (mut incident, at) =
            (Incident::new(Id::of_content(b"")), |minute: i64| Timestamp::from_micros((1_000 + minute) * 60_000_000));
        for minute in (0..12).step_by(2) {
            incident.on_problem(Problem::Failed, at(minute), RETENTION, at(minute));
            assert_eq!(incident.recovers_at(), None);
            incident.on_success(at(minute + 1));
        }
        for (minute, problem) in [(69, Some(Problem::Failed)), (70, None)] {
            incident.on_calm(at(minute));
            assert_eq!(incident.problem, problem);
        }
    }

    #[test]
    fn recovery_follows_its_failure_after_a_clock_was_ahead() {
        let at = |second: i64| Timestamp::from_micros((100_000 + second) * 1_000_000);
        let mut incident = Incident::new(Id::of_content(b""));
        incident.on_problem(Problem::Failed, at(0), RETENTION, at(30));
        assert!(incident.on_success(at(1)));
        let failure = incident.message_time(at(2));
        assert_eq!(incident.on_problem(Problem::Failed, at(2), RETENTION, at(2)), Some(Alert::First));
        assert!(incident.message_time(at(3)) > failure);
    }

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
