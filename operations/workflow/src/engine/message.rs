//! Messages for the inbox of a workflow.

use std::collections::BTreeSet;

use model::origin::Marks;
use model::resource::Object;
use model::{Id, Json, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use workflow_state::limits::MAX_BODY_BYTES;
use workflow_state::rows::Message;

use super::ControlOperation;
use super::effect::Timer;
use crate::orquesta::Status;

pub use crate::orquesta::TaskRerun;

/// Maximum size of a result in a message. Larger results are read from their executions.
const MAX_RESULT_BYTES: usize = MAX_BODY_BYTES / 4;
const MAX_HOST_CHARS: usize = 300;
/// Maximum length of a reason, which may quote a parameter of any size.
const MAX_REASON_CHARS: usize = 10_000;
/// The start of a body that carries those of other messages.
const NOTES_START: &str = r#"{"notes":["#;

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(tag = "about", rename_all = "lowercase")]
pub enum MessageBody {
    /// Status of an execution. `result` is absent if the execution hasn't completed or if its result is too large.
    Status {
        status: Status,
        #[serde(default, deserialize_with = "Json::deserialize_parsed")]
        result: Option<Json>,
        /// Set if the execution has waited, for an answer or as a paused workflow. The message that said so may come
        /// later than this one.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        has_waited: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        obstacle: Option<Obstacle>,
    },
    /// An execution can't be requested. `known` is `false` if the action doesn't exist.
    Refused {
        reason: String,
        known: bool,
    },
    #[serde(rename = "wish")]
    Control {
        #[serde(rename = "wish")]
        operation: ControlOperation,
        /// Set if someone is known to have asked for the pause. Earlier releases also send one to a workflow that is
        /// `pausing` beside an inquiry.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_explicit: bool,
        /// Set for a cancellation that skips the cleanup tasks.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_forced: bool,
        /// Set for a cancellation that a timeout of a workflow above has caused.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_timeout: bool,
        /// Set if a nested list is canceled because a policy has canceled another part of the enclosing workflow.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_by_policy: bool,
    },
    /// Re-runs the workflow for a new execution.
    Rerun {
        execution: Id,
        #[serde(flatten)]
        rerun: Rerun,
    },
    Timer {
        task: u32,
        number: u64,
    },
    /// The result of an execution may contain untrusted text. Engines of earlier releases drop this message.
    UntrustedResult,
    /// Users have chosen parts of the result of an execution. Engines of earlier releases drop this message.
    ResultMarks {
        marks: Marks,
    },
    /// An execution won't start until the workflow is resumed. Engines of earlier releases drop this message.
    Held,
    /// The cleanup waits for an approval. Engines of earlier releases drop this message.
    CleanupWaits,
    /// Commands below a child workflow may still run on these hosts. Engines of earlier releases drop this message.
    UnconfirmedHosts {
        hosts: BTreeSet<String>,
    },
    /// A policy has canceled an execution below a child workflow. Engines of earlier releases drop this message.
    CanceledByPolicy {
        policy: String,
        reason: String,
    },
}

/// Reason why a completed execution hasn't done its work. Without one, its action counts as having run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Obstacle {
    /// It ended while it waited to start.
    NotStarted,
    /// It didn't start, because the approval in front of it wasn't given.
    NotApproved,
    /// It is an approval that wasn't given, or a workflow that has failed after one.
    NotApprovedAfterStart,
}

impl MessageBody {
    /// Decodes the body of a message. Returns `None` if it can't be read.
    pub(super) fn of(message: &Message) -> Option<Self> {
        model::resource::stored_json::parse(message.body.as_bytes()).ok()
    }

    /// Returns the bodies that [`with_notes`] has put before that of a message; `None` if they can't be read.
    pub(super) fn notes_of(message: &Message) -> Option<Vec<Self>> {
        #[derive(Deserialize)]
        struct Notes {
            notes: Vec<MessageBody>,
        }
        if !message.body.starts_with(NOTES_START) {
            return Some(Vec::new());
        }
        model::resource::stored_json::parse(message.body.as_bytes()).ok().map(|Notes { notes }| notes)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Rerun {
    /// Tasks to run again. `None` selects all that failed, timed out or were abandoned.
    pub tasks: Option<Vec<TaskRerun>>,
    /// Tasks whose child workflows are re-run from some of their own tasks instead of starting anew.
    pub below: Vec<NestedRerun>,
    /// Context of the new execution for expressions: `st2` and `parent`.
    pub context: Object,
}

/// Task, or item of a task, that is re-run in part: a child workflow from some tasks, or an action on some hosts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct NestedRerun {
    pub task: String,
    pub route: u32,
    pub item: Option<u32>,
    /// Execution to re-run and the tasks in it: the value of `re-run` in the context of the new execution.
    pub link: Value,
    /// The task's instance, once it has started. Its retries leave out the same hosts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<u32>,
}

/// Reports the status of an execution: completed, pending, paused, or running again.
pub fn status(execution: Id, attempt: u32, status: Status, result: Option<&Value>, at: Timestamp) -> Message {
    status_after(false, None, execution, attempt, status, result, at)
}

/// As [`status`], for an execution that may have waited before, or met an obstacle.
pub fn status_after(
    has_waited: bool,
    obstacle: Option<Obstacle>,
    execution: Id,
    attempt: u32,
    status: Status,
    result: Option<&Value>,
    at: Timestamp,
) -> Message {
    let small = result.filter(|result| result.to_string().len() <= MAX_RESULT_BYTES);
    let content = MessageBody::Status { status, result: small.map(Json::from), has_waited, obstacle };
    message(execution, attempt, &format!("status:{status}"), &content, at)
}

/// Combines an execution's notes and its status into one message, so that they take one commit. The notes take effect
/// first. Returns the messages separately if the combination would be too large. Engines before release 0.6.0 ignore
/// the notes in a combined message.
pub fn with_notes(mut notes: Vec<Message>, status: Message) -> Vec<Message> {
    let bodies = Vec::from_iter(notes.iter().map(|note| note.body.as_str())).join(",");
    let body = status.body.strip_prefix('{').map(|fields| format!("{NOTES_START}{bodies}],{fields}"));
    if let Some(body) = body.filter(|body| !notes.is_empty() && body.len() <= MAX_BODY_BYTES / 2) {
        return vec![Message { body, ..status }];
    }
    notes.push(status);
    notes
}

/// Reports that an execution can't be requested.
pub fn refused(execution: Id, reason: &str, known: bool, at: Timestamp) -> Message {
    let reason = reason.chars().take(MAX_REASON_CHARS).collect();
    message(execution, 1, "refused", &MessageBody::Refused { reason, known }, at)
}

/// Reports that the result of an execution may contain untrusted text. It must be delivered before the result.
pub fn untrusted_result(execution: Id, attempt: u32, at: Timestamp) -> Message {
    message(execution, attempt, "untrusted-result", &MessageBody::UntrustedResult, at)
}

/// Reports the marks of an execution's result. It must be delivered before the result.
pub fn result_marks(execution: Id, attempt: u32, marks: Marks, at: Timestamp) -> Message {
    message(execution, attempt, "result-marks", &MessageBody::ResultMarks { marks }, at)
}

/// Reports that a policy has canceled an execution below a child workflow. It must be delivered before the child's status.
pub fn canceled_by_policy(execution: Id, policy: String, reason: String, at: Timestamp) -> Message {
    message(execution, 1, "canceled-by-policy", &MessageBody::CanceledByPolicy { policy, reason }, at)
}

/// Reports the hosts on which commands below a child workflow may still run. Must be delivered before the child's status.
pub fn unconfirmed_hosts(execution: Id, hosts: &BTreeSet<String>, at: Timestamp) -> Vec<Message> {
    let hosts = Vec::from_iter(hosts.iter().map(|host| format!("{host:.MAX_HOST_CHARS$}")));
    let part = |(index, hosts): (usize, &[String])| {
        let body = MessageBody::UnconfirmedHosts { hosts: hosts.iter().cloned().collect() };
        message(execution, 1, &format!("unconfirmed-hosts:{index}"), &body, at)
    };
    hosts.chunks(MAX_RESULT_BYTES / MAX_HOST_CHARS / 2).enumerate().map(part).collect()
}

/// Reports that an execution won't start until the workflow is resumed. `occasion` must differ for each pause.
pub fn held(execution: Id, occasion: &str, at: Timestamp) -> Message {
    message(execution, 1, &format!("held:{occasion}"), &MessageBody::Held, at)
}

/// Reports that the cleanup waits for an approval. It must be delivered before a timer.
pub(super) fn cleanup_waits(at: Timestamp) -> Message {
    message(Id::fresh(at), 1, "cleanup-waits", &MessageBody::CleanupWaits, at)
}

/// Pauses, resumes or cancels a workflow. `request` must differ for each control request.
pub fn control(request: Id, operation: ControlOperation, at: Timestamp) -> Message {
    let body = MessageBody::Control {
        operation,
        is_explicit: false,
        is_forced: false,
        is_timeout: false,
        is_by_policy: false,
    };
    message(request, 1, "wish", &body, at)
}

/// Pauses a workflow until it is resumed, even if it is paused for another reason already.
pub fn explicit_pause(request: Id, at: Timestamp) -> Message {
    let operation = ControlOperation::Pause;
    let body =
        MessageBody::Control { operation, is_explicit: true, is_forced: false, is_timeout: false, is_by_policy: false };
    message(request, 1, "wish", &body, at)
}

/// Cancels a workflow together with its cleanup tasks.
pub fn forced_cancel(request: Id, at: Timestamp) -> Message {
    let operation = ControlOperation::Cancel;
    let body =
        MessageBody::Control { operation, is_explicit: false, is_forced: true, is_timeout: false, is_by_policy: false };
    message(request, 1, "wish", &body, at)
}

/// Cancels a nested list because a policy has canceled another part of its file.
pub fn policy_cancel(request: Id, at: Timestamp) -> Message {
    let operation = ControlOperation::Cancel;
    let body =
        MessageBody::Control { operation, is_explicit: false, is_forced: false, is_timeout: false, is_by_policy: true };
    message(request, 1, "wish", &body, at)
}

/// Cancels a workflow because a workflow above it, or one of that workflow's tasks, has timed out.
pub fn timeout_cancel(request: Id, at: Timestamp) -> Message {
    let operation = ControlOperation::Cancel;
    let body =
        MessageBody::Control { operation, is_explicit: false, is_forced: false, is_timeout: true, is_by_policy: false };
    message(request, 1, "wish", &body, at)
}

pub(super) fn timer(id: Id, timer: Timer, at: Timestamp) -> Message {
    message(id, 1, "timer", &MessageBody::Timer { task: timer.task, number: timer.number }, at)
}

/// Re-runs a completed workflow for a new execution.
pub fn rerun(execution: Id, rerun: Rerun, at: Timestamp) -> Message {
    message(execution, 1, "rerun", &MessageBody::Rerun { execution, rerun }, at)
}

fn message(source: Id, attempt: u32, kind: &str, content: &MessageBody, at: Timestamp) -> Message {
    let body = serde_json::to_string(content).unwrap_or_default();
    Message { source, attempt, kind: kind.to_owned(), at, body }
}
