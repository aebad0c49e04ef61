//! The outcomes of a timer rule's ticks, and what the rule expects of them.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::resource::names::named_enum;
use crate::resource::{index, resource};
use crate::{ConfigDuration, Id, Rule, Timestamp, Trigger};

/// Number of ticks that a record keeps.
pub const MAX_TICKS: usize = 20;
/// A stored time that is further ahead than this comes from a wrong clock.
const CLOCK_SKEW_TOLERANCE: Duration = Duration::from_secs(60);

/// The condition that each tick of a timer's rule has to meet. A tick that doesn't is late.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a mapping such as success_within: 30m")]
pub struct Expectation {
    /// Time from the tick until its run must have succeeded.
    pub success_within: ConfigDuration,
}

impl Expectation {
    pub fn deadline(self, tick: Timestamp) -> Timestamp {
        tick.saturating_add(self.success_within.0)
    }

    pub fn is_met_by(self, tick: &TickRecord) -> bool {
        tick.succeeded_at().is_some_and(|end| end <= self.deadline(tick.at))
    }
}

named_enum! {
    /// State of the run that a tick asks for.
    pub enum TickOutcome {
        Waiting = "waiting",
        Running = "running",
        Succeeded = "succeeded",
        Failed = "failed",
        Canceled = "canceled",
        NotStarted = "not_started",
        Skipped = "skipped",
        Muted = "muted",
        Missed = "missed",
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TickRecord {
    /// The scheduled time, or that of a request to run now.
    pub at: Timestamp,
    pub outcome: TickOutcome,
    /// Id of the tick's trigger instance, for as long as the outcome may change.
    pub open_instance: Option<Id>,
    /// The latest attempt.
    pub execution: Option<Id>,
    /// Running time of that attempt.
    pub duration_ms: Option<u64>,
    pub ended_at: Option<Timestamp>,
    /// Reason for the outcome, with secrets masked.
    pub cause: Option<String>,
    #[serde(default)]
    pub is_late: bool,
}

impl TickRecord {
    pub const fn new(at: Timestamp, outcome: TickOutcome) -> Self {
        Self {
            at,
            outcome,
            open_instance: None,
            execution: None,
            duration_ms: None,
            ended_at: None,
            cause: None,
            is_late: false,
        }
    }

    pub fn succeeded_at(&self) -> Option<Timestamp> {
        self.ended_at.filter(|_| self.outcome == TickOutcome::Succeeded)
    }
}

/// Progress through the ticks of an enabled rule's timer.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TickCursor {
    timer: Id,
    restarted_at: Option<Timestamp>,
    pub expect: Option<Expectation>,
    /// Before this time, the rule may have been disabled, or may have had another timer.
    pub since: Timestamp,
    /// Ticks up to this time were added to the record.
    pub listed_until: Timestamp,
    /// Ticks up to this time were compared with the expectation.
    pub judged_until: Timestamp,
}

/// The recent history of a timer's rule. It outlasts the retention of executions.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScheduleRecord {
    /// Id of the rule.
    pub id: Id,
    /// Oldest first.
    pub ticks: Vec<TickRecord>,
    /// End of the last successful run.
    pub last_success: Option<Timestamp>,
    /// Absent while the rule is disabled.
    pub cursor: Option<TickCursor>,
    /// Time of the last change of a tick.
    pub changed_at: Timestamp,
    pub check_at: Timestamp,
}

impl ScheduleRecord {
    pub const fn new(rule: Id, now: Timestamp) -> Self {
        Self { id: rule, ticks: Vec::new(), last_success: None, cursor: None, changed_at: now, check_at: now }
    }

    /// Adapts the cursor to the rule as it is now. Nothing is expected of the ticks from before the rule was enabled, or
    /// got its timer or its expectation. Returns `true` if the cursor has changed.
    pub fn follow(&mut self, rule: &Rule, timer: &Trigger, now: Timestamp) -> bool {
        let (before, horizon) = (self.cursor.take(), now.saturating_add(CLOCK_SKEW_TOLERANCE));
        self.ticks.retain(|tick| tick.at <= horizon);
        if rule.enabled {
            let kept = before.clone().filter(|cursor| {
                (cursor.timer, cursor.restarted_at) == (timer.id, timer.restarted_at) && cursor.listed_until <= horizon
            });
            let started_at = timer.restarted_at.unwrap_or(timer.created_at).max(rule.id.time());
            let mut cursor = kept.unwrap_or(TickCursor {
                timer: timer.id,
                restarted_at: timer.restarted_at,
                expect: None,
                since: now,
                listed_until: started_at.min(now),
                judged_until: now,
            });
            if cursor.expect.is_none() && rule.expect.is_some() {
                cursor.judged_until = now;
            }
            cursor.expect = rule.expect;
            self.cursor = Some(cursor);
        }
        self.cursor != before
    }

    pub fn tick(&self, at: Timestamp) -> Option<&TickRecord> {
        self.ticks.iter().find(|tick| tick.at == at)
    }

    /// Adds a tick, or replaces the one with its time. A late tick stays late.
    pub fn put(&mut self, mut tick: TickRecord, now: Timestamp) {
        self.last_success = self.last_success.max(tick.succeeded_at());
        tick.is_late |= self.tick(tick.at).is_some_and(|known| known.is_late);
        match self.ticks.binary_search_by_key(&tick.at, |known| known.at) {
            Ok(index) if self.ticks[index] == tick => return,
            Ok(index) => self.ticks[index] = tick,
            Err(index) => self.ticks.insert(index, tick),
        }
        self.changed_at = now;
        if self.ticks.len() > MAX_TICKS {
            // The skipped ticks behind a long run must not push it out, or its success would never be noticed.
            let is_under_way = self.ticks[0].execution.is_some() && self.ticks[0].open_instance.is_some();
            self.ticks.remove(usize::from(is_under_way));
        }
    }
}

resource!(ScheduleRecord: "schedule_records", |record| { check_at: Int }, [index(&["check_at"])]);
