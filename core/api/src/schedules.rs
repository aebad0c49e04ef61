//! Scheduled jobs: the rules of timers, with their next and their latest runs.

use model::rule::schedule::{TickOutcome, TickRecord};
use model::{ConfigDuration, EnforcementStatus, Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    ListSchedules: Api GET "/schedules", query: ScheduleListQuery => Vec<Schedule>;
    RunSchedule { reference }: Api POST "/schedules/{ref}/run" => ScheduleStart;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleListQuery {
    /// Pack of the rule.
    pub pack: Option<String>,
    /// Ref of the rule's action.
    pub action: Option<String>,
}

/// A rule whose trigger is a timer.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Schedule {
    /// Id of the rule.
    pub id: Id,
    /// Ref of the rule.
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub description: Option<String>,
    /// Ref of the action.
    pub action: String,
    /// The rule's `expect.success_within`.
    pub success_within: Option<ConfigDuration>,
    /// The latest 20 ticks, oldest first. If the caller may not view the job's executions, they are absent, and so is all
    /// that derives from them.
    pub runs: Option<Vec<ScheduledRun>>,
    #[serde(flatten)]
    pub times: ScheduleTimes,
    #[serde(flatten)]
    pub health: ScheduleHealth,
    /// `true` if no route reports its failures.
    pub alerts_nobody: Option<bool>,
    pub may_run: bool,
    pub may_mute: bool,
    pub may_edit: bool,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleTimes {
    /// The schedule in words, such as `at 03:00 on weekdays`.
    pub schedule: String,
    /// IANA name of the timer's time zone.
    pub timezone: String,
    /// Why the schedule may not mean what it says.
    pub warning: Option<String>,
    /// Time of the next run; for a muted job, of the first one after the mute.
    pub next_time: Option<Timestamp>,
    /// The first run in each quarter of an hour of the next 24 hours, in seconds after `next_time`.
    pub upcoming: Vec<u64>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleHealth {
    pub state: ScheduleState,
    /// Why the job is failing, late or unstable.
    pub cause: Option<String>,
    /// Id of the execution that `cause` is about.
    pub execution: Option<Id>,
    /// End of the last successful run.
    pub last_success: Option<Timestamp>,
    /// Duration of the last successful run among `runs`.
    pub duration_ms: Option<u64>,
    /// Median duration of the successful runs before it.
    pub usual_duration_ms: Option<u64>,
    /// The last successful run took more than twice as long as usual, and at least a second longer.
    pub is_slow: bool,
}

/// State of a job, in the order of the list. An `unstable` job has succeeded, but failed at least two of its last ten
/// runs. A `scheduled` one has no outcome that the caller can see, and one that has `ended` has no further run.
/// `never` means that no time matches its schedule.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ScheduleState {
    Failing,
    Late,
    Suspended,
    Unstable,
    Ok,
    #[default]
    Scheduled,
    Muted,
    Ended,
    Never,
    Disabled,
}

/// The outcome of a tick.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ScheduledRun {
    /// Time at which it was due.
    pub at: Timestamp,
    pub outcome: TickOutcome,
    pub execution: Option<Id>,
    pub duration_ms: Option<u64>,
    pub cause: Option<String>,
    /// It didn't succeed within the expected time.
    pub is_late: bool,
}

impl From<TickRecord> for ScheduledRun {
    fn from(TickRecord { at, outcome, execution, duration_ms, cause, is_late, .. }: TickRecord) -> Self {
        Self { at, outcome, execution, duration_ms, cause, is_late }
    }
}

/// Result of running a job outside of its schedule.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleStart {
    /// Id of the extra tick.
    pub trigger_instance: Id,
    /// As in rule enforcements; also `suppressed` if the criteria don't match, and `deferred` while the tick is queued.
    pub status: EnforcementStatus,
    pub execution: Option<Id>,
    /// The result in words.
    pub message: String,
}
