//! Orquesta workflow in the engine: its conductor, its active executions, and the effects of messages. Does no I/O.

mod control;
mod executions;
mod reporting;
mod scheduling;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use expr::EmptyKeySource;
use model::execution::UntrustedData;
use model::origin::Origin;
use model::resource::Object;
use model::{Id, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::json;
use workflow_state::WorkflowChanges;

use super::message::{NestedRerun, Obstacle};
use super::{ControlOperation, Effect, Effects, MessageBody, Result, Timer, WorkflowInstance, orquesta_rows};
use crate::orquesta::{Conductor, Document, Env, ErrorEntry, Identity, Program, Status};

const WAIT_ACTION: &str = "core.wait";

#[derive(Debug)]
pub struct OrquestaInstance {
    pub conductor: Conductor,
    pub running: BTreeMap<Id, ActiveExecution>,
    /// Child workflows that are re-run from some of their tasks and aren't launched yet.
    pub nested_reruns: Vec<NestedRerun>,
    /// Set from a request to pause until one to resume. Without it, a pause lasts only while executions wait.
    pub(super) is_pause_requested: bool,
    pub(super) effects: Effects,
    pub(super) touched: BTreeSet<Id>,
    /// Definition of a new workflow.
    pub(super) unstored_definition: Option<Document>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveExecution {
    pub task: String,
    pub route: u32,
    pub item: Option<u32>,
    /// Last reported status, if it is `paused` or `pending`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<Status>,
    /// Set for an item that was waiting when another one ended the task. It no longer affects the task.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
}

/// Orquesta workflow to start.
#[derive(Debug, Clone)]
pub struct Begin {
    /// Derived from the execution.
    pub id: Id,
    /// Action execution that represents the workflow.
    pub execution: Id,
    /// Definition, which must have passed inspection.
    pub document: Document,
    /// Context for expressions in addition to the inputs: `st2` and `parent`.
    pub context: Object,
    pub inputs: Object,
    /// Set if the inputs may contain secrets.
    pub has_secrets: bool,
    /// The origins of the inputs, and of the variables of `context`.
    pub untrusted: UntrustedData,
}

impl OrquestaInstance {
    pub fn new(execution: Id, conductor: Conductor) -> Self {
        Self {
            conductor,
            running: BTreeMap::new(),
            nested_reruns: Vec::new(),
            is_pause_requested: false,
            effects: Effects::new(execution),
            touched: BTreeSet::new(),
            unstored_definition: None,
        }
    }

    pub fn start(begin: &Begin, program: Arc<Program>, env: Env<'_>) -> Self {
        let identity = Identity { id: begin.id, created: env.now };
        let conductor =
            Conductor::create(program, identity, begin.context.clone(), &begin.inputs, begin.untrusted.clone(), env);
        let mut instance = Self::new(begin.execution, conductor);
        instance.unstored_definition = Some(begin.document.clone());
        if !instance.conductor.status().is_completed() {
            // A new workflow can always be started.
            let _ = instance.conductor.request_status(Status::Running);
        }
        instance.proceed(env);
        instance
    }

    fn is_canceled(&self) -> bool {
        matches!(self.conductor.status(), Status::Canceling | Status::Canceled)
    }

    fn is_wait(&self, task: &str) -> bool {
        self.conductor
            .program()
            .definition
            .tasks
            .get(task)
            .is_some_and(|task| task.action.as_deref() == Some(WAIT_ACTION))
    }
}

impl WorkflowInstance for OrquestaInstance {
    fn identity(&self) -> Identity {
        self.conductor.identity()
    }

    fn status(&self) -> Status {
        self.conductor.status()
    }

    fn has_begun_cleanup(&self) -> bool {
        !self.conductor.state().cleanup.sections.is_empty()
    }

    fn is_dormant(&self) -> bool {
        self.running.len() == 1 && self.running.values().all(|run| self.is_wait(&run.task))
    }

    fn is_finished(&self) -> bool {
        self.conductor.status().is_completed() && self.running.is_empty() && !self.conductor.is_cleanup_pending()
    }

    fn awaited(&self) -> Vec<Id> {
        self.running.keys().copied().collect()
    }

    fn context(&self) -> Object {
        let contexts = self.conductor.state().contexts.values();
        let st2 = contexts.first().and_then(|initial| initial.get("st2"));
        let mut st2 = st2.and_then(|st2| st2.bounded_value().ok()?.as_object().cloned()).unwrap_or_default();
        // The workflow's `input` and `vars` can overwrite the variable, and the execution decides its rights.
        st2.insert("action_execution_id".to_owned(), json!(self.effects.execution));
        Object::from_iter([("st2".to_owned(), st2.into())])
    }

    fn is_steps(&self) -> bool {
        self.conductor.program().definition.steps.is_some()
    }

    fn result_origin(&self) -> Origin {
        self.conductor.result_origin()
    }

    fn effects(&mut self) -> &mut Effects {
        &mut self.effects
    }

    fn handle_message(&mut self, source: Id, body: MessageBody, env: Env<'_>) {
        self.conductor.discount_outage(env.now);
        let had_failed = self.status() == Status::Failed;
        let (was_canceled, is_control_request) = (self.is_canceled(), matches!(body, MessageBody::Control { .. }));
        match &body {
            MessageBody::Status { obstacle: Some(obstacle), result, .. } => {
                self.take_obstacle(source, *obstacle, result.as_ref());
            }
            MessageBody::Refused { .. } => self.take_obstacle(source, Obstacle::NotStarted, None),
            _ => {}
        }
        match body {
            MessageBody::Status { status, result, .. } => self.take_status(source, status, result, env),
            // No executions are launched for a workflow that is being canceled, so this one counts as canceled, not
            // failed.
            MessageBody::Refused { .. } if self.conductor.status() == Status::Canceling => {
                self.take_status(source, Status::Canceled, None, env);
            }
            MessageBody::Refused { reason, .. } => self.take_refusal(source, &reason, env.now),
            MessageBody::Control { .. } => self.take_control_request(&body, env),
            MessageBody::Held => {
                if self.is_pause_requested && self.running.get(&source).is_some_and(|running| running.waits.is_none()) {
                    self.take_status(source, Status::Paused, None, env);
                }
            }
            MessageBody::Rerun { execution, rerun } => self.take_rerun(execution, rerun, env),
            MessageBody::UntrustedResult => {
                if let Some(running) = self.running.get(&source) {
                    self.conductor.distrust_task(&running.task);
                }
            }
            MessageBody::ResultMarks { marks } => {
                if let Some(running) = self.running.get(&source) {
                    self.conductor.mark_result(&running.task, running.item, marks);
                }
            }
            MessageBody::UnconfirmedHosts { hosts } => self.conductor.record_unconfirmed_hosts(hosts),
            MessageBody::CanceledByPolicy { policy, reason } => {
                if let Some(ActiveExecution { task, route, .. }) = self.running.get(&source) {
                    self.conductor.record_policy_cancellation(task, *route, &policy, &reason);
                }
            }
            MessageBody::CleanupWaits => self.conductor.restart_cleanup_clock(env.now),
            MessageBody::Timer { number, .. } => self.take_timer(Timer::deadline(number), env),
        }
        self.proceed(env);
        if !had_failed && self.status() == Status::Failed {
            self.cancel_after_failure();
        }
        if !was_canceled && !is_control_request && self.is_canceled() {
            // The cancellation of one execution cancels the whole workflow. The other executions are canceled after the
            // status was reported, so that those that don't exist yet are stopped by that status.
            self.effects.forward(ControlOperation::Cancel, self.running.keys().copied());
        }
    }

    fn fail(&mut self, source: Id, body: &MessageBody, reason: &str, now: Timestamp) {
        self.effects.note("failure", json!({"source": source, "reason": reason}));
        let mut entry = ErrorEntry::new(reason);
        let status = match body {
            // The workflow stays completed.
            MessageBody::Rerun { execution, .. } => {
                return self.effects.reject_rerun(*execution, entry.as_result(), now);
            }
            MessageBody::Status { status, .. } => Some(*status),
            MessageBody::Refused { .. } => Some(Status::Failed),
            MessageBody::Control { .. } => {
                self.take_control_request(body, Env { keys: &EmptyKeySource, now });
                None
            }
            MessageBody::Timer { .. }
            | MessageBody::UntrustedResult
            | MessageBody::ResultMarks { .. }
            | MessageBody::UnconfirmedHosts { .. }
            | MessageBody::CanceledByPolicy { .. }
            | MessageBody::CleanupWaits
            | MessageBody::Held => None,
        };
        let active = status.and_then(|status| self.record_status(source, status));
        if let Some(ActiveExecution { task, route, .. }) = &active {
            entry = entry.of_task(&task.as_str().into(), Some(*route));
        }
        let result = entry.as_result();
        self.conductor.fail_with(entry);
        if let Some(ActiveExecution { task, route, item, .. }) = active
            && !self.running.contains_key(&source)
        {
            self.conductor.fail_execution(&task, route, item, now);
        }
        if !self.running.is_empty() {
            if matches!(body, MessageBody::Control { .. }) {
                self.report_remaining(now);
            }
            return self.cancel_pending_inquiries();
        }
        // The cleanup gets a step of its own. If that fails too, each further attempt is a section closer to the end.
        if matches!(body, MessageBody::Timer { .. }) {
            self.advance_cleanup(now);
        }
        if self.conductor.is_cleanup_pending() {
            self.effects.push(Effect::Timer(Timer::for_deadline(now)));
        } else {
            self.effects.report(self.conductor.status(), Some(result), now);
        }
    }

    fn write(&mut self, rows: &mut WorkflowChanges, _: u64) -> Result<String> {
        orquesta_rows::write(self, rows)
    }
}
