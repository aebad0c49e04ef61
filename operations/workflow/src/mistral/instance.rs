//! Running workflow: its data, messages to it, and reports to its execution. Does no I/O.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use expr::workflow::UntrustedData;
use model::origin::Origin;
use model::{Id, Json, JsonMap, Object, Timestamp};
use serde_json::json;
use workflow_state::WorkflowChanges;

use super::index::Index;
use super::tasks::ItemSource;
use super::{
    ActiveExecution, Begin, Caller, Control, Invocation, Plan, Stage, Task, TaskInstance, Workbook, failure_result,
};
use crate::engine::{
    ControlOperation, Effect, Effects, EngineError, MessageBody, Timer, WorkflowInstance, mistral_rows,
};
use crate::orquesta::{Contexts, Env, Identity, Items, ListId, Status};

/// Maximum number of decisions in one step. Stops cycles of tasks that run no action.
const MAX_ROUNDS: usize = 100_000;

/// Parts of the workflow that aren't stored yet.
#[derive(Debug, Clone, Default)]
pub struct Unstored {
    pub begin: bool,
    pub tasks: BTreeSet<u32>,
    pub invocations: BTreeSet<u32>,
    pub executions: BTreeSet<Id>,
    pub items: BTreeSet<(u32, u32)>,
    /// Index of the first new context, and of the first new list of contexts.
    pub contexts: usize,
    pub links: usize,
}

#[derive(Debug)]
pub struct Instance {
    pub begin: Begin,
    pub created: Timestamp,
    /// The main workflow is the first one.
    pub invocations: Vec<Invocation>,
    pub tasks: Vec<TaskInstance>,
    /// Items of tasks that haven't succeeded, by `seq`.
    pub items: BTreeMap<u32, Items>,
    pub contexts: Contexts,
    pub running: BTreeMap<Id, ActiveExecution>,
    pub control: Control,
    /// Set while the workflow is paused only because one of its executions is paused or pending.
    pub is_held: bool,
    /// Number of timers so far.
    pub timers: u64,
    /// Number of UUIDs that expressions have created.
    pub uuids: AtomicU64,
    /// Once some data may contain untrusted text, all count as untrusted: `$` is the whole context.
    pub untrusted: UntrustedData,
    pub effects: Effects,
    pub unstored: Unstored,
    pub(super) workbook: Arc<Workbook>,
    /// Plans of the invocations.
    pub(super) plans: Vec<Arc<Plan>>,
    pub(super) index: Index,
    pub(super) item_sources: HashMap<u32, ItemSource>,
}

/// Returns the index of an entry as it is stored.
pub(super) fn number(len: usize) -> u32 {
    u32::try_from(len).unwrap_or(u32::MAX)
}

impl Instance {
    /// Creates a workflow without invocations.
    pub fn new(begin: Begin, created: Timestamp) -> Self {
        Self {
            created,
            invocations: Vec::new(),
            tasks: Vec::new(),
            items: BTreeMap::new(),
            // Each invocation has a context of its own on top of an empty one.
            contexts: Contexts::new(Object::new()).with_roots(),
            running: BTreeMap::new(),
            control: Control::Run,
            is_held: false,
            timers: 0,
            uuids: AtomicU64::new(0),
            untrusted: UntrustedData {
                is_all: begin.is_untrusted,
                marks: begin.marks.clone(),
                ..UntrustedData::default()
            },
            effects: Effects::new(begin.execution),
            unstored: Unstored { begin: true, ..Unstored::default() },
            workbook: Arc::new(Workbook::read(&begin.document)),
            plans: Vec::new(),
            index: Index::default(),
            item_sources: HashMap::new(),
            begin,
        }
    }

    pub fn start(begin: Begin, env: Env<'_>) -> Self {
        let (workflow, target, inputs) = (begin.workflow.clone(), begin.target.clone(), begin.inputs.clone());
        let mut instance = Self::new(begin, env.now);
        instance.invoke(&workflow, target, inputs, None, env);
        instance.proceed(env);
        instance
    }

    /// Computes the lookup tables and plans of a workflow that was loaded.
    pub fn restore(&mut self) {
        self.index = Index::new(&self.tasks);
        self.item_sources.clear();
        let mut known: HashMap<(&str, Option<&str>), Arc<Plan>> = HashMap::new();
        let plan = |invocation: &Invocation| {
            // An invocation whose workflow doesn't exist has failed.
            Plan::new(&self.workbook, &invocation.workflow, invocation.target.as_deref()).unwrap_or_default()
        };
        let mut plans = Vec::with_capacity(self.invocations.len());
        for invocation in &self.invocations {
            let key = (invocation.workflow.as_str(), invocation.target.as_deref());
            plans.push(known.entry(key).or_insert_with(|| Arc::new(plan(invocation))).clone());
        }
        self.plans = plans;
    }

    /// Returns the parts that have changed since the last call.
    pub fn take_unstored(&mut self) -> Unstored {
        let (contexts, links) = (self.contexts.values().len(), self.contexts.links().len());
        std::mem::replace(&mut self.unstored, Unstored { contexts, links, ..Unstored::default() })
    }

    pub(super) fn main_status(&self) -> Status {
        self.invocations.first().map_or(Status::Unset, |main| main.status)
    }

    /// Returns `true` if a task has items, or belongs to a workflow that runs for an item.
    fn is_of_items(&self, seq: u32) -> bool {
        let task = &self.tasks[seq as usize];
        (task.stage == Stage::Running && task.item_count.is_some()) || self.runs_for_item(task.route)
    }

    fn runs_for_item(&self, invocation: u32) -> bool {
        let above = |caller: &Caller| self.invocations[self.tasks[caller.task as usize].route as usize].caller;
        let mut callers = std::iter::successors(self.invocations[invocation as usize].caller, above);
        callers.any(|caller| caller.item.is_some())
    }

    /// Returns `true` if an execution waits that keeps everything from starting. One that belongs to an item lets the
    /// other items continue.
    fn is_blocked(&self) -> bool {
        let blocks =
            |execution: &ActiveExecution| execution.waits.is_some() && !self.is_of_items(execution.caller.task);
        self.is_held && self.running.values().any(blocks)
    }

    fn has_only_paused_executions(&self) -> bool {
        self.running.values().all(|execution| execution.waits == Some(Status::Paused))
    }

    fn take_status(&mut self, source: Id, status: Status, result: Option<Json>, env: Env<'_>) {
        let Some(execution) = self.running.get_mut(&source) else { return };
        execution.waits = Some(status).filter(|status| matches!(status, Status::Paused | Status::Pending));
        let execution = execution.clone();
        if status.is_completed() {
            self.running.remove(&source);
        }
        self.unstored.executions.insert(source);
        let task = self.tasks.get(execution.caller.task as usize).map(|task| task.id.clone());
        self.effects
            .note("execution", json!({"id": source, "task": task, "item": execution.caller.item, "status": status}));
        self.is_held = (self.is_held || execution.waits.is_some())
            && self.running.values().any(|execution| execution.waits.is_some());
        if status.is_completed() {
            let ActiveExecution { caller, ad_hoc, mut output, .. } = execution;
            let known = output.pop().filter(|_| status == Status::Succeeded);
            let result = known.map(Json::from).or(result).unwrap_or_default();
            let (status, result) = self.convert_result(&ad_hoc, caller.task, status, result, env);
            self.take_result(caller, status, result, None, env);
        }
    }

    /// Returns the task that still waits for the result of an execution.
    fn waiting_task(&self, execution: Id) -> Option<u32> {
        let caller = self.running.get(&execution)?.caller;
        let task = &self.tasks[caller.task as usize];
        (task.stage == Stage::Running && task.runs == caller.run && !self.is_over(task.route)).then_some(caller.task)
    }

    /// Takes the reason why an execution can't be requested. An action that doesn't exist is a fault of the definition,
    /// which no transition handles.
    fn take_refusal(&mut self, source: Id, reason: String, is_known: bool, env: Env<'_>) {
        if self.control == Control::Cancel {
            return self.take_status(source, Status::Canceled, Some(reason.into()), env);
        }
        if let Some(seq) = self.waiting_task(source).filter(|_| !is_known) {
            self.fail_task(seq, format!("Failed to find action: {reason}"), env);
        }
        self.take_status(source, Status::Failed, Some(reason.into()), env);
    }

    /// Applies a request from the workflow's execution, which then waits for a report.
    fn take_control_request(&mut self, operation: ControlOperation, is_explicit: bool) {
        if operation == ControlOperation::Pause && !is_explicit && self.status().is_held() {
            return;
        }
        if operation != ControlOperation::Cancel && !self.is_finished() {
            self.effects.repeat_report();
        }
        self.handle_control_request(operation);
    }

    /// Pauses, resumes or cancels the workflow, and forwards the request to its executions.
    pub(super) fn handle_control_request(&mut self, operation: ControlOperation) {
        self.effects.note("wish", json!({ "wish": operation }));
        match operation {
            ControlOperation::Cancel => self.control = Control::Cancel,
            _ if self.control == Control::Cancel => return,
            ControlOperation::Pause => self.control = Control::Pause,
            ControlOperation::Resume => {
                self.control = Control::Run;
                // Paused executions continue too; only inquiries still wait.
                for (id, execution) in &mut self.running {
                    if execution.waits == Some(Status::Paused) {
                        execution.waits = None;
                        self.unstored.executions.insert(*id);
                    }
                }
                self.is_held = self.running.values().any(|execution| execution.waits.is_some());
            }
        }
        self.effects.forward(operation, self.running.keys().copied());
    }

    /// Decides what follows until nothing is left to do, and reports a changed status.
    fn proceed(&mut self, env: Env<'_>) {
        let is_blocked = self.is_blocked();
        for round in 0.. {
            if is_blocked || self.control != Control::Run || self.main_status().is_completed() {
                break;
            }
            if round == MAX_ROUNDS {
                let text = format!("more than {MAX_ROUNDS} tasks follow each other at once: check what ends the loop");
                self.end_invocation(0, Status::Failed, Some(text), env);
                break;
            }
            let first =
                |tasks: &BTreeSet<u32>| tasks.iter().copied().find(|seq| !self.is_held || self.is_of_items(*seq));
            let can_settle = |invocation: &u32| !self.is_held || self.runs_for_item(*invocation);
            // A task starts before the commands that follow it in a transition take effect.
            if let Some(seq) = first(&self.index.ready) {
                self.index.ready.remove(&seq);
                self.start_task(seq, env);
            } else if let Some(seq) = first(&self.index.unfollowed) {
                self.index.unfollowed.remove(&seq);
                self.follow(seq, env);
            } else if let Some(seq) = first(&self.index.with_items) {
                self.index.with_items.remove(&seq);
                self.run_items(seq, env);
            } else if let Some(invocation) = self.index.changed.iter().copied().find(can_settle) {
                self.index.changed.remove(&invocation);
                self.settle(invocation, env);
            } else {
                break;
            }
        }
        self.report(env);
    }

    fn report(&mut self, env: Env<'_>) {
        if self.control == Control::Cancel && self.running.is_empty() {
            self.end_invocation(0, Status::Canceled, None, env);
        }
        if self.is_held {
            self.cancel_inquiries();
        }
        let status = self.status();
        let continues = status == Status::Running && matches!(self.effects.reported, Status::Paused | Status::Resuming);
        let pauses = status == Status::Paused && status != self.effects.reported;
        let result = (status.is_completed() || pauses || continues).then(|| self.result());
        self.effects.report(status, result, env.now);
    }

    /// Cancels pending inquiries whose responses are no longer needed, because the workflow or their task is over.
    fn cancel_inquiries(&mut self) {
        let is_over = self.main_status().is_completed() || self.control == Control::Cancel;
        let is_needless = |execution: &ActiveExecution| {
            let task = &self.tasks[execution.caller.task as usize];
            execution.waits == Some(Status::Pending)
                && (is_over || task.stage == Stage::Done || self.is_over(task.route))
        };
        let needless = self.running.iter().filter(|(_, execution)| is_needless(execution)).map(|(id, _)| *id);
        let needless: Vec<Id> = needless.collect();
        self.effects.forward(ControlOperation::Cancel, needless);
    }

    /// Adds a timer for a task and returns its number.
    pub(super) fn set_timer(&mut self, task: u32, seconds: u64, now: Timestamp) -> u64 {
        let number = self.timers;
        self.timers += 1;
        let due = now.saturating_add(std::time::Duration::from_secs(seconds));
        self.effects.push(Effect::Timer(Timer { due, task, number }));
        number
    }

    pub(super) fn plan_of(&self, seq: u32) -> Arc<Plan> {
        self.plans[self.tasks[seq as usize].route as usize].clone()
    }

    pub(crate) fn definition_of(&self, seq: u32) -> Task {
        self.plan_of(seq).workflow.tasks.get(&*self.tasks[seq as usize].id).cloned().unwrap_or_default()
    }

    pub(super) fn is_over(&self, invocation: u32) -> bool {
        self.invocations[invocation as usize].status.is_completed()
    }

    /// Must be called after each change of a task instance.
    pub(super) fn on_task_change(&mut self, seq: u32) {
        self.index.update(seq, &self.tasks[seq as usize]);
        self.unstored.tasks.insert(seq);
    }

    /// Adds a task instance, unless the task is a join that has one already: a join runs once.
    pub(super) fn trigger(&mut self, invocation: u32, task: &str, ctx: ListId, source: Option<u32>, now: Timestamp) {
        let plan = &self.plans[invocation as usize];
        let is_join = plan.workflow.tasks.get(task).is_some_and(|task| task.join.is_some())
            && plan.sources(task).next().is_some();
        if is_join && self.index.latest(invocation, task).is_some() {
            return;
        }
        let stage = if is_join { Stage::Waiting } else { Stage::Ready };
        let mut instance = TaskInstance::new(task, invocation, stage, ctx, now);
        if let Some(source) = source {
            instance.prev.insert(self.tasks[source as usize].id.clone(), source);
        }
        let seq = number(self.tasks.len());
        self.index.add(seq, &instance);
        self.unstored.tasks.insert(seq);
        self.tasks.push(instance);
    }

    /// Returns the run of a task that a result can be for.
    pub(super) fn caller(&self, task: u32, item: Option<u32>) -> Caller {
        Caller { task, item, run: self.tasks[task as usize].runs }
    }
}

impl WorkflowInstance for Instance {
    fn identity(&self) -> Identity {
        Identity { id: self.begin.id, created: self.created }
    }

    /// Returns the status of the workflow. It completes after its last execution.
    fn status(&self) -> Status {
        let is_busy = self.running.values().any(|execution| execution.waits.is_none());
        match self.control {
            _ if self.main_status().is_completed() && self.running.is_empty() => self.main_status(),
            Control::Cancel => Status::Canceling,
            Control::Run if self.main_status().is_completed() && !self.has_only_paused_executions() => Status::Running,
            Control::Run if !self.is_held || (is_busy && !self.is_blocked()) => Status::Running,
            _ if is_busy => Status::Pausing,
            _ => Status::Paused,
        }
    }

    fn awaited(&self) -> Vec<Id> {
        self.running.keys().copied().collect()
    }

    fn context(&self) -> Object {
        self.begin.context.clone()
    }

    fn result_origin(&self) -> Origin {
        Origin { is_untrusted: self.untrusted.is_all, marks: self.marks_of_result() }
    }

    fn effects(&mut self) -> &mut Effects {
        &mut self.effects
    }

    fn handle_message(&mut self, source: Id, body: MessageBody, env: Env<'_>) {
        let open_tasks = self.index.open.len();
        match body {
            // Only Mistral workflows report this status: their cancellation is that of their parent too.
            MessageBody::Status { status: Status::Canceling, .. } => {
                if self.control != Control::Cancel && self.waiting_task(source).is_some() {
                    self.handle_control_request(ControlOperation::Cancel);
                }
            }
            MessageBody::Status { status, result, .. } => self.take_status(source, status, result, env),
            MessageBody::Refused { reason, known } => self.take_refusal(source, reason, known, env),
            MessageBody::Control { operation, is_explicit, .. } => self.take_control_request(operation, is_explicit),
            MessageBody::CanceledByPolicy { .. } | MessageBody::UnconfirmedHosts { .. } | MessageBody::CleanupWaits => {
            }
            MessageBody::Held => {
                let is_busy = self.running.get(&source).is_some_and(|execution| execution.waits.is_none());
                if self.control == Control::Pause && is_busy {
                    self.take_status(source, Status::Paused, None, env);
                }
            }
            MessageBody::Rerun { execution, rerun } => self.take_rerun(execution, rerun, env),
            MessageBody::UntrustedResult => self.untrusted.is_all = true,
            MessageBody::ResultMarks { marks } => self.take_marks(source, marks),
            MessageBody::Timer { task, number } => self.take_timer(task, number, env),
        }
        if self.effects.reported == Status::Paused && self.index.open.len() != open_tasks {
            // A task has completed, so the result is reported again even if the workflow stays paused.
            self.effects.repeat_report();
        }
        self.proceed(env);
    }

    fn fail(&mut self, source: Id, body: &MessageBody, reason: &str, now: Timestamp) {
        self.effects.note("failure", json!({"source": source, "reason": reason}));
        let result = Json::from(failure_result(reason));
        let is_over = match body {
            MessageBody::Rerun { execution, .. } => return self.effects.reject_rerun(*execution, result, now),
            MessageBody::Status { status, .. } => status.is_completed(),
            MessageBody::Refused { .. } => true,
            MessageBody::Control { operation, is_explicit, .. } => {
                self.take_control_request(*operation, *is_explicit);
                false
            }
            MessageBody::Timer { .. }
            | MessageBody::UntrustedResult
            | MessageBody::ResultMarks { .. }
            | MessageBody::UnconfirmedHosts { .. }
            | MessageBody::CanceledByPolicy { .. }
            | MessageBody::CleanupWaits
            | MessageBody::Held => false,
        };
        if is_over && self.running.remove(&source).is_some() {
            self.unstored.executions.insert(source);
        }
        if let Some(main) = self.invocations.first_mut()
            && !main.status.is_completed()
        {
            main.status = Status::Failed;
            main.info = Some(reason.to_owned());
            main.output = JsonMap::from([("result".to_owned(), Json::from(reason))]);
            self.unstored.invocations.insert(0);
        }
        self.cancel_inquiries();
        let status = self.status();
        self.effects.report(status, status.is_completed().then_some(result), now);
    }

    fn write(&mut self, rows: &mut WorkflowChanges, _: u64) -> Result<String, EngineError> {
        mistral_rows::write(self, rows)
    }
}
