//! Drives the conductor with mocks in place of executions.
//!
//! Tasks run in rounds, as in Orquesta's rehearsals: each task that is ready starts and completes, in the order of their
//! names, before any of their successors starts. An action whose mock has an `order` or a `duration` stays running
//! instead. Only delays and durations move the clock.

mod lists;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::test_files::WorkflowTest;
use budget::json::footprint;
use domain::executions::wait::{approval, inquiry};
use domain::services::catalog::Plan;
use model::execution::UntrustedData;
use model::execution::remote_work::PLAYBOOK_ACTION;
use model::{Id, Json, Object, Status, Timestamp};
use serde_json::{Value, json};
use workflow::orquesta::{ActionRequest, Conductor, Env, ErrorEntry, Identity, Program, TaskEvent, TaskRequest};
use workflow::steps::{StepAction, StepRequest};

use self::lists::EnteredList;
use super::admission::{ApprovalRequest, admit};
use super::mocks::{Mock, Mocks};
use super::{TestedWorkflow, inquiries, parameters, waits};
use crate::environment::{TestKeys, start_time};
use crate::secret_references::PLACEHOLDER;
use crate::{Result, TestedPack};

/// Maximum number of rounds in a test. Stops loops that the mocks never end.
const MAX_ROUNDS: usize = 10_000;

/// A workflow in which nothing can proceed any more.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    pub conductor: Conductor,
    /// One for each item of a nested list whose steps have run.
    pub lists: Vec<Conductor>,
    /// In the order in which they started.
    pub calls: Vec<Call>,
    /// Positions of the mocks that applied.
    pub used_mocks: BTreeSet<usize>,
}

impl Rehearsal {
    /// Returns the workflow's output, with secrets masked.
    pub fn output(&self) -> Option<Object> {
        let mut output = model::resource::to_object(self.conductor.state().output.as_ref()?);
        // Only the start of an action rejects a transformed secret.
        let _ = PLACEHOLDER.resolve(&mut output);
        Some(output)
    }
}

/// An execution that a task has requested.
#[derive(Debug)]
pub(crate) struct Call {
    pub task: Arc<str>,
    /// A mapping.
    pub input: Value,
    /// The pool that the task names.
    pub pool: Option<String>,
    /// Position of its mock.
    pub mock: Option<usize>,
}

pub(super) fn run(
    pack: &TestedPack,
    workflow: &TestedWorkflow,
    test: &WorkflowTest,
    keys: &TestKeys<'_>,
) -> Result<Rehearsal> {
    let env = Env { keys, now: start_time(test.now.as_deref())? };
    keys.set_time(env.now);
    let mocks = Mocks::new(pack, workflow, test.mock_action_executions.as_deref().unwrap_or_default())?;
    let identity = Identity { id: Id::derive("test", env.now, &[]), created: env.now };
    let context = parameters::context(pack, workflow, test, identity);
    let inputs = parameters::inputs(pack, workflow, test, &context, keys)?;
    let user = context["st2"]["user"].as_str().unwrap_or_default().to_owned();
    let is_untrusted = test.untrusted == Some(true);
    let variables = inputs.keys().chain(context.keys()).filter(|_| is_untrusted).cloned().collect();
    let untrusted = UntrustedData { variables, ..UntrustedData::default() };
    let mut conductor = Conductor::create(workflow.program.clone(), identity, context, &inputs, untrusted, env);
    if !conductor.status().is_completed() {
        conductor.request_status(Status::Running.into()).map_err(|error| error.to_string())?;
    }
    let rehearsal = Rehearsal { conductor, lists: Vec::new(), calls: Vec::new(), used_mocks: BTreeSet::new() };
    let has_untrusted_results = is_untrusted || pack.behavior.has_untrusted_results;
    let mut driver = Driver {
        pack,
        workflow,
        user,
        mocks,
        keys,
        env,
        has_untrusted_results,
        rehearsal,
        running: BTreeMap::new(),
        detailed_lists: workflow.detailed_lists(test),
        entered: None,
    };
    driver.run()?;
    Ok(driver.rehearsal)
}

/// Task, route and outcome.
type RunningAction = (Arc<str>, u32, TaskEvent);

struct Driver<'a> {
    pack: &'a TestedPack,
    workflow: &'a TestedWorkflow,
    /// The user for whom the workflow runs.
    user: String,
    mocks: Mocks<'a>,
    keys: &'a TestKeys<'a>,
    env: Env<'a>,
    has_untrusted_results: bool,
    rehearsal: Rehearsal,
    /// The outcomes of actions that stay running, by `order`, the time of their end, and the number of the call.
    running: BTreeMap<(u32, Timestamp, usize), RunningAction>,
    /// The nested lists whose steps run, unless the list itself has a mock.
    detailed_lists: BTreeMap<&'a str, &'a Arc<Program>>,
    entered: Option<EnteredList>,
}

impl Driver<'_> {
    fn run(&mut self) -> Result<()> {
        let mut rounds = 0;
        loop {
            budget::check_time().map_err(|limit| limit.to_string())?;
            let requests = self.rehearsal.conductor.next_tasks(self.env);
            let Some(first) = requests.first() else {
                if let Some(&(_, end, _)) = self.running.keys().next() {
                    if self.advance_time(end)
                        && let Some((_, (task, route, event))) = self.running.pop_first()
                    {
                        self.apply(&task, route, event);
                    }
                    continue;
                }
                self.rehearsal.conductor.check_output(self.env);
                if !self.rehearsal.conductor.advance_cleanup() {
                    break;
                }
                continue;
            };
            rounds += 1;
            if rounds > MAX_ROUNDS {
                return Err(format!(
                    "the task \"{}\" still runs after {MAX_ROUNDS} rounds: add a mock that ends its loop",
                    first.id
                ));
            }
            let delay = requests.iter().filter_map(|request| u64::try_from(request.delay?).ok()).max();
            if self.advance_time(self.env.now.saturating_add(Duration::from_secs(delay.unwrap_or(0)))) {
                requests.into_iter().try_for_each(|request| self.start(request))?;
            }
        }
        let conductor = &mut self.rehearsal.conductor;
        if conductor.status().is_completed() && conductor.has_begun() {
            conductor.render_output(self.env);
        }
        Ok(())
    }

    /// Returns a number that orders the running actions by their starts.
    const fn next_number(&self) -> usize {
        self.rehearsal.calls.len() + self.rehearsal.lists.len()
    }

    /// Moves the clock forward. If a deadline comes first, stops there, cancels what has timed out, and returns `false`.
    fn advance_time(&mut self, to: Timestamp) -> bool {
        let deadlines = self.rehearsal.conductor.next_deadline().into_iter().chain(self.outer_deadline());
        let deadline = deadlines.min().filter(|deadline| *deadline <= to);
        self.env.now = self.env.now.max(deadline.unwrap_or(to));
        self.keys.set_time(self.env.now);
        let Some(deadline) = deadline else { return true };
        if self.outer_deadline() == Some(deadline) {
            self.stop_list();
            return false;
        }
        let expired = self.rehearsal.conductor.expire(deadline, self.env);
        for (key, (task, route, event)) in std::mem::take(&mut self.running) {
            if expired.includes(&task, route) {
                self.cancel(&task, route, &event);
            } else {
                self.running.insert(key, (task, route, event));
            }
        }
        false
    }

    /// Cancels a running action, which would have ended with this event.
    fn cancel(&mut self, task: &Arc<str>, route: u32, event: &TaskEvent) {
        let (item, result) = match event {
            TaskEvent::Item { item, result, .. } => (Some(*item), result.as_ref()),
            TaskEvent::Action { result, .. } => (None, result.as_ref()),
            TaskEvent::Command(_) => (None, None),
        };
        // A canceled list still reports how its cleanup has ended.
        let result = result.filter(|_| self.rehearsal.conductor.is_list_with_cleanup(task)).cloned();
        self.apply(task, route, TaskEvent::new(item, Status::Canceled.into(), result));
    }

    fn start(&mut self, TaskRequest { id: task, route, actions, items_count, .. }: TaskRequest) -> Result<()> {
        if items_count.is_some() && actions.iter().all(|action| action.action.is_null()) {
            self.apply(&task, route, TaskEvent::new(None, Status::Running.into(), None));
            self.apply(&task, route, TaskEvent::new(None, Status::Succeeded.into(), Some(Json::from(json!([])))));
            return Ok(());
        }
        for action in &actions {
            self.apply(&task, route, TaskEvent::new(action.item, Status::Running.into(), None));
        }
        actions.into_iter().try_for_each(|action| self.call(&task, route, action))
    }

    fn call(&mut self, task: &Arc<str>, route: u32, request: ActionRequest) -> Result<()> {
        let ActionRequest { action, input, origins, item, pool, .. } = request;
        let mut input = input.bounded_value().map_err(|limit| limit.to_string())?.into_owned();
        if let Some(program) = self.detailed_lists.get(&**task).filter(|_| !self.mocks.has(task, item)) {
            return self.run_list((task, route), item, Arc::clone(program), &input);
        }
        let plan = action.as_str().and_then(|action| self.pack.actions.get(action)).map(Arc::as_ref);
        let checked = domain::executions::pools::check_setting(pool.as_deref()).map_err(|error| error.to_string());
        let admitted = checked.and_then(|()| self.check(task, plan, &mut input));
        let conductor = &mut self.rehearsal.conductor;
        let (error, wait) = match admitted.and_then(|error| Ok((error, waits::simulate(plan, &input, self.env.now)?))) {
            Ok(admitted) => admitted,
            Err(reason) => {
                conductor.fail_with(ErrorEntry::new(reason).of_task(task, Some(route)));
                conductor.fail_execution(task, route, item, self.env.now);
                return Ok(());
            }
        };
        let is_for_signal = wait.as_ref().is_some_and(|wait| wait.is_for_signal);
        let is_from_outside = plan.is_some_and(|plan| is_inquiry(plan) || plan.action.reference == PLAYBOOK_ACTION);
        if self.has_untrusted_results || !origins.untrusted.is_empty() || is_from_outside || is_for_signal {
            conductor.distrust_task(task);
        }
        let seq = conductor.find_task(task, route).map_or(0, |(seq, _)| seq);
        let mock = self.mocks.take(task, route, self.entered.and_then(|list| list.item).or(item), seq);
        let (status, result) = match &mock {
            _ if error.is_some() => (Status::Failed, Some(Json::from(json!({"error": error})))),
            Some(mock) => self
                .outcome(plan, &input, mock)
                .map_err(|error| format!("mock_action_executions[{}]: {error}", mock.index))?,
            None if plan.is_some_and(|plan| plan.runner.name == approval::RUNNER) => (Status::Pending, None),
            None => (Status::Succeeded, None),
        };
        let (order, duration) = mock.as_ref().map_or((None, None), |mock| (mock.given.order, mock.duration));
        let (status, result, duration) = match wait {
            // A mock stands for the signal, which may come too late.
            Some(wait) if mock.is_none() || duration > Some(wait.duration) => {
                (wait.status, Some(Json::from(wait.result)), Some(wait.duration))
            }
            Some(wait) if !is_for_signal => (status, result, duration.or(Some(wait.duration))),
            _ => (status, result, duration),
        };
        let bytes = footprint(&input) + result.as_ref().map_or(0, Json::footprint);
        budget::charge(bytes).and_then(|()| budget::check_time()).map_err(|limit| limit.to_string())?;
        let event = TaskEvent::new(item, status.into(), Some(result.unwrap_or_default()));
        if (order.is_some() || duration.is_some()) && !action.is_null() {
            let end = self.env.now.saturating_add(duration.unwrap_or_default());
            self.running.insert((order.unwrap_or(0), end, self.next_number()), (task.clone(), route, event));
        } else {
            self.apply(task, route, event);
        }
        let mock = mock.map(|mock| mock.index);
        self.rehearsal.used_mocks.extend(mock);
        if !action.is_null() {
            let input = if input.is_null() { Object::new().into() } else { input };
            self.rehearsal.calls.push(Call { task: task.clone(), input, pool, mock });
        }
        Ok(())
    }

    /// Masks the secrets in a task's input, and checks it. Fails if admission would reject the request. Returns the error
    /// with which its execution would fail at the start.
    fn check(&self, task: &str, plan: Option<&Plan>, input: &mut Value) -> Result<Option<String>> {
        let transformed = input.as_object_mut().and_then(|input| PLACEHOLDER.resolve(input).err());
        let known = admit(self.pack, plan, input)?;
        if let Some(step @ StepRequest { action: Some(action @ StepAction::Script { options, .. }), .. }) =
            &self.rehearsal.conductor.step_request(task)
        {
            // A mock can't give a real file.
            let fields = Object::from_iter(input.get("host").map(|host| ("host".to_owned(), host.clone())));
            action.call("", task, step, fields)?;
            for path in options.pack_files.values() {
                content::lint::find_step_file(&self.pack.dir.path, path)?;
            }
        }
        // A nested workflow may still decode the secret.
        if let Some(error) = transformed.filter(|_| !plan.is_some_and(Plan::is_workflow)) {
            return Ok(Some(error.to_string()));
        }
        let Some(plan) = plan.filter(|plan| plan.runner.name == approval::RUNNER) else { return Ok(None) };
        let written = &self.workflow.task(task)?.input;
        let lacks_results = self.rehearsal.calls.iter().any(|call| call.mock.is_none());
        Ok(ApprovalRequest { plan, written, input, known: &known, lacks_results }.check(&self.user).err())
    }

    fn outcome(&self, plan: Option<&Plan>, input: &Value, mock: &Mock<'_>) -> Result<(Status, Option<Json>)> {
        let (status, result) = match (plan, &mock.given.response) {
            (Some(plan), _) if is_inquiry(plan) && mock.result.is_none() => {
                inquiries::outcome(plan, input, mock.given, self.env.now)?
            }
            (_, Some(_)) => return Err("the task's action isn't known to be an inquiry: use result".to_owned()),
            (_, None) => return Ok((mock.given.status.unwrap_or(Status::Succeeded), mock.result.clone())),
        };
        Ok((status, Some(Json::from(result))))
    }

    /// Passes an event to the conductor. An error fails the workflow, as it does in the engine.
    fn apply(&mut self, task: &Arc<str>, route: u32, event: TaskEvent) {
        let conductor = &mut self.rehearsal.conductor;
        if let Err(error) = conductor.task_event(task, route, event, self.env) {
            conductor.fail_after_event(task, route, &error);
        }
    }
}

fn is_inquiry(plan: &Plan) -> bool {
    inquiry::RUNNERS.contains(&plan.runner.name.as_str())
}
