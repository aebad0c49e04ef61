//! Effects of a step, which are stored in the log and in the outbox.

use std::collections::BTreeSet;

use model::execution::TemplateFragment;
use model::origin::{Marks, MarksByName};
use model::{Id, Json, Object, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::orquesta::{CleanupSection, Status};
use crate::steps::StepRequest;

/// Effect of a step. Effects are carried out in order.
#[derive(Debug, Clone, PartialEq)]
#[expect(
    clippy::large_enum_variant,
    reason = "effects last for one step, and a box would cost each launch an allocation"
)]
pub enum Effect {
    Launch(ChildExecutionRequest),
    Report(StatusReport),
    Control(ControlRequest),
    /// Sends the workflow a message later.
    Timer(Timer),
    /// Event for the log: its kind and details.
    Note(&'static str, Value),
}

impl Effect {
    /// Reports a status of a workflow to its execution.
    pub fn report(execution: Id, status: Status, result: Option<Json>, at: Timestamp, first: bool) -> Self {
        Self::Report(StatusReport {
            execution,
            status,
            result,
            at,
            first,
            revision: 0,
            is_untrusted: false,
            marks: Marks::default(),
            is_steps: false,
        })
    }
}

/// Effects of a workflow in any language that aren't stored yet, in the order in which they are carried out.
#[derive(Debug, Clone)]
pub struct Effects {
    /// Action execution that represents the workflow; a re-run replaces it.
    pub execution: Id,
    /// Number of launches so far, from which the next execution's id is derived.
    pub launches: u64,
    /// Status that was last reported to the execution.
    pub reported: Status,
    unstored: Vec<Effect>,
}

impl Effects {
    pub const fn new(execution: Id) -> Self {
        Self { execution, launches: 0, reported: Status::Unset, unstored: Vec::new() }
    }

    /// Returns the effects since the last call.
    pub fn take(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.unstored)
    }

    /// Returns the requests for executions since the last [`Self::take`].
    pub fn orders(&self) -> Vec<&ChildExecutionRequest> {
        let orders =
            self.unstored.iter().map(|effect| if let Effect::Launch(order) = effect { Some(order) } else { None });
        orders.flatten().collect()
    }

    /// Sets [`ChildExecutionRequest::settings`] in the requests of the current step.
    pub(super) fn record_settings(&mut self, settings: Option<Id>) {
        for effect in &mut self.unstored {
            if let Effect::Launch(order) = effect {
                order.settings = settings;
            }
        }
    }

    pub fn push(&mut self, effect: Effect) {
        self.unstored.push(effect);
    }

    pub fn note(&mut self, kind: &'static str, details: Value) {
        self.push(Effect::Note(kind, details));
    }

    /// Reports the workflow's status to its execution, if it has changed.
    pub fn report(&mut self, status: Status, result: Option<Json>, at: Timestamp) {
        if status != self.reported {
            let is_first = std::mem::replace(&mut self.reported, status) == Status::Unset;
            self.note("status", json!({ "status": status }));
            self.push(Effect::report(self.execution, status, result, at, is_first));
        }
    }

    /// Lets the next report through even if the status is the same. After a request to pause or resume, the execution is
    /// `pausing` or `resuming` until it gets one.
    pub const fn repeat_report(&mut self) {
        // No workflow stays in this status.
        self.reported = Status::Resuming;
    }

    /// Fails an execution that was to continue the workflow. The workflow stays as it is.
    pub fn reject_rerun(&mut self, execution: Id, result: impl Into<Json>, at: Timestamp) {
        self.push(Effect::report(execution, Status::Failed, Some(result.into()), at, true));
    }

    /// Lets another execution represent the workflow. It gets the next report, whatever the status.
    pub fn continue_for(&mut self, execution: Id) {
        (self.execution, self.reported) = (execution, Status::Unset);
    }

    /// Forwards a control request to executions, if there are any.
    pub fn forward(&mut self, operation: ControlOperation, executions: impl IntoIterator<Item = Id>) {
        let executions: Vec<Id> = executions.into_iter().collect();
        if !executions.is_empty() {
            self.push(Effect::Control(ControlRequest { operation, executions, is_timeout: false, revision: 0 }));
        }
    }

    /// Cancels executions whose time is up, if there are any.
    pub fn cancel_for_timeout(&mut self, executions: Vec<Id>) {
        if !executions.is_empty() {
            let operation = ControlOperation::Cancel;
            self.push(Effect::Control(ControlRequest { operation, executions, is_timeout: true, revision: 0 }));
        }
    }
}

/// Timer of a task. When it is due, the workflow gets a message with its numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timer {
    pub due: Timestamp,
    /// `seq` of the task instance.
    pub task: u32,
    /// Number of the timer within the workflow.
    pub number: u64,
}

impl Timer {
    /// Creates a timer whose number is its time, so that its effect doesn't depend on the clock of the node that gets it.
    pub fn for_deadline(due: Timestamp) -> Self {
        Self { due, task: 0, number: due.as_micros().cast_unsigned() }
    }

    /// Returns the time of a timer from [`Self::for_deadline`].
    pub fn deadline(number: u64) -> Timestamp {
        Timestamp::from_micros(number.cast_signed())
    }
}

/// Request to execute an action for a task.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChildExecutionRequest {
    /// Id of the new execution.
    pub id: Id,
    /// Action execution that represents the workflow.
    pub parent: Id,
    pub task_execution: Id,
    pub task: String,
    pub route: u32,
    pub item: Option<u32>,
    pub action: String,
    /// Mapping or null.
    pub input: Json,
    /// Parameters in `input` that may contain untrusted text.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub untrusted: BTreeSet<String>,
    /// The marks of the parameters in `input`. Releases before 0.6.0 store none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub marks: Option<MarksByName>,
    /// The authors' templates in the untrusted parameters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fragments: Vec<TemplateFragment>,
    /// Parameters in `input` that the definition writes as `[]` or null, unlike those for which an expression yields that.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub empty_literals: BTreeSet<String>,
    /// Delay in milliseconds.
    pub delay: Option<u64>,
    pub at: Timestamp,
    /// The pool that the task names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pool: Option<Box<str>>,
    /// Set for nodes of action chains.
    pub chain: Option<Box<ChainLink>>,
    /// For a child workflow that is re-run from some of its tasks: the value of `re-run` in the execution's context.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub again: Option<Value>,
    /// Set for tasks of Mistral workflows: the name of the workflow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mistral: Option<Box<str>>,
    /// Set for cleanup tasks, which start even while the workflow is being canceled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cleanup: Option<CleanupSection>,
    /// Snapshot of the pack's settings, if the step that computed the input has read them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<Id>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<Box<StepRequest>>,
}

impl ChildExecutionRequest {
    /// Returns the [`empty_literals`](Self::empty_literals) of an input as the definition has it.
    pub(crate) fn empty_literals_of(written: Option<&Object>) -> BTreeSet<String> {
        let is_empty = |value: &Value| value.is_null() || value.as_array().is_some_and(Vec::is_empty);
        written.into_iter().flatten().filter(|(_, value)| is_empty(value)).map(|(name, _)| name.clone()).collect()
    }
}

/// Part of an action chain that its executions store.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChainLink {
    pub node: Value,
    pub notify: Option<Value>,
    /// Suppresses notifications for this execution.
    pub silent: bool,
}

/// Status of a workflow, to be set on its execution.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StatusReport {
    pub execution: Id,
    pub status: Status,
    /// Result of a completed workflow. A Mistral workflow also has one when it pauses, and when it continues.
    pub result: Option<Json>,
    /// Set if the result may contain untrusted text.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_untrusted: bool,
    /// Set with the result of a list of steps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_steps: bool,
    /// The marks of the result.
    #[serde(default, skip_serializing_if = "Marks::is_empty")]
    pub marks: Marks,
    pub at: Timestamp,
    /// Set in the first report to this execution. The workflow has not received control requests from before it.
    pub first: bool,
    /// Revision of the workflow, set when the report is stored. Reports may arrive out of order.
    pub revision: u64,
}

/// Control request for active executions of a workflow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ControlRequest {
    #[serde(rename = "wish")]
    pub operation: ControlOperation,
    pub executions: Vec<Id>,
    /// Set for a cancellation that also stops running actions.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_timeout: bool,
    /// Revision of the workflow, set when the request is stored. Requests may arrive out of order.
    pub revision: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ControlOperation {
    Pause,
    Resume,
    Cancel,
}
