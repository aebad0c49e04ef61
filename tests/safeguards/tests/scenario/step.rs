//! The things that users, operators and the environment do.

use model::BulkChange;
use serde::{Deserialize, Serialize};

use super::{Pack, Part, Switch, User};

/// `pick` selects among the executions to which the step applies, from the latest backwards and around again. If there
/// are none, the step is skipped.
#[serde_with::apply(
    User => #[serde(default)],
    Pack => #[serde(default)],
    Way => #[serde(default)],
    usize => #[serde(default)],
    bool => #[serde(default)],
)]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Step {
    Run {
        user: User,
        action: String,
        host: usize,
        way: Way,
    },
    /// Runs a completed execution again from its start.
    Rerun {
        user: User,
        pick: usize,
    },
    /// Continues a completed workflow from a task at any depth.
    RerunTask {
        user: User,
        pick: usize,
        only_failed: bool,
        edit: Option<Edit>,
        /// Picks a second task.
        also: Option<usize>,
    },
    /// Asks to continue a workflow that is unfinished, or from a task that it lacks.
    RerunInvalid {
        pick: usize,
    },
    Control {
        user: User,
        pick: usize,
        change: Control,
    },
    /// Changes all top-level executions of the pack `ops`.
    Bulk {
        user: User,
        change: BulkChange,
    },
    /// Cancels all executions of a pack's actions in bulk, including tasks.
    CancelPack(Pack),
    /// Responds to an inquiry or an approval.
    Decide {
        user: User,
        pick: usize,
        reject: bool,
    },
    /// Declares an action or an approval succeeded or failed.
    SetStatus {
        user: User,
        pick: usize,
        fail: bool,
    },
    /// Lets an execution start although its window is closed.
    OverrideWindow {
        user: User,
        pick: usize,
    },
    /// Sends a signal, if the pack has a task that waits for one.
    Signal {
        user: User,
    },
    /// Posts to a callback URL that a stand-in action has received.
    CallBack {
        pick: usize,
    },
    /// Ends a stand-in action.
    Finish {
        pick: usize,
        fail: bool,
    },
    /// Approves and finishes everything, until nothing waits for that.
    Drain,
    /// Sends alerts to the rule's webhook.
    Notify(Vec<Alert>),
    Mute {
        user: User,
        host: Option<usize>,
        seconds: u64,
    },
    Unmute {
        user: User,
    },
    /// Runs the scheduled job now.
    RunJob {
        user: User,
        /// The job is muted during the step.
        muted: bool,
        /// An administrator then re-emits the tick.
        re_emit: bool,
    },
    /// Saves a workflow through the API, which makes the user its author.
    Save {
        user: User,
        action: String,
    },
    /// Changes the definition of `ops.work`.
    Redefine,
    /// The other team tries to block an action with a policy.
    Block {
        action: String,
    },
    /// Adds a secret setting to the pack `db`, and sets it.
    Configure,
    /// Registers the pack `db` without that setting.
    RollBack,
    Flip(Switch),
    /// Gives a part its next value.
    Update {
        part: Part,
        pack: Pack,
    },
    /// Deletes the history up to the end of an execution.
    Purge {
        pick: usize,
    },
    /// Restarts the node with an empty database of workflows.
    LoseState,
    /// That database is unavailable for a while, at the start of which all running actions succeed.
    StateOutage,
    /// The node is down for ten minutes.
    Downtime,
    Wait(u64),
    /// After the next step, each of the node's tasks gets only so many turns before the step after it.
    Race {
        turns: u32,
    },
    /// Kills the node at rest, and starts it again.
    Restart,
    /// Does so in the middle of the next step's consequences.
    Crash {
        after_writes: u32,
    },
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    #[default]
    Api,
    Alias,
    /// As a trial of an unsaved definition.
    Draft,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Edit {
    Target,
    /// Lets the user decide an approval.
    Deciders,
    /// Sets this one of the [`EDITABLE`] parameters, for a task with items or one below it.
    Parameter(usize),
}

/// All parameters that tasks pass to a stand-in action or a workflow, except `target`.
pub const EDITABLE: [&str; 8] =
    ["machine", "note", "host", "behavior", "token", "callers_region", "callback", "report"];

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Control {
    Pause,
    Resume,
    Cancel,
    ForceCancel,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Alert {
    pub host: usize,
    pub resolved: bool,
}

impl Step {
    /// Returns `true` if the model can judge the step while the node is still working on another.
    pub fn can_race(&self) -> bool {
        matches!(
            self,
            Self::Run { .. }
                | Self::RerunTask { .. }
                | Self::Control { .. }
                | Self::Decide { .. }
                | Self::Signal { .. }
                | Self::Finish { .. }
                | Self::Race { .. }
        )
    }
}
