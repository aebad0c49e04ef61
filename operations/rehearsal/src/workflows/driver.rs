//! Drives the conductor with mocks in place of executions.
//!
//! Tasks run in rounds, as in Orquesta's rehearsals: each task that is ready starts and completes, in the order of their
//! names, before any of their successors starts. An action whose mock has an `order` stays running instead.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::test_files::WorkflowTest;
use budget::json::footprint;
use domain::executions::{approval, inquiry};
use domain::services::catalog::Plan;
use model::{Id, Object, Status};
use serde_json::{Value, json};
use workflow::orquesta::{ActionRequest, Conductor, Env, ErrorEntry, Identity, TaskEvent, TaskRequest};

use super::mocks::{Mock, Mocks};
use super::{TestedWorkflow, inquiries, parameters};
use crate::environment::{TestKeys, start_time};
use crate::{Result, TestedPack};

/// Maximum number of rounds in a test. Stops loops that the mocks never end.
const MAX_ROUNDS: usize = 10_000;

/// A workflow in which nothing can proceed any more.
#[derive(Debug)]
pub(crate) struct Rehearsal {
    pub conductor: Conductor,
    /// In the order in which they started.
    pub calls: Vec<Call>,
    /// Positions of the mocks that applied.
    pub used_mocks: BTreeSet<usize>,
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
    let is_untrusted = test.untrusted == Some(true);
    let untrusted = inputs.keys().chain(context.keys()).filter(|_| is_untrusted).cloned().collect();
    let mut conductor = Conductor::create(workflow.program.clone(), identity, context, &inputs, untrusted, env);
    if conductor.has_begun() {
        conductor.request_status(Status::Running.into()).map_err(|error| error.to_string())?;
    }
    let rehearsal = Rehearsal { conductor, calls: Vec::new(), used_mocks: BTreeSet::new() };
    let has_untrusted_results = is_untrusted || pack.has_untrusted_results;
    Driver { pack, mocks, keys, env, has_untrusted_results, rehearsal, running: BTreeMap::new() }.run()
}

struct Driver<'a> {
    pack: &'a TestedPack,
    mocks: Mocks<'a>,
    keys: &'a TestKeys<'a>,
    env: Env<'a>,
    has_untrusted_results: bool,
    rehearsal: Rehearsal,
    /// The outcomes of actions that stay running, by `order` and then by the number of the call.
    running: BTreeMap<(u32, usize), (Arc<str>, u32, TaskEvent)>,
}

impl Driver<'_> {
    fn run(mut self) -> Result<Rehearsal> {
        let mut rounds = 0;
        loop {
            budget::check_time().map_err(|limit| limit.to_string())?;
            let requests = self.rehearsal.conductor.next_tasks(self.env);
            let Some(first) = requests.first() else {
                let Some((_, (task, route, event))) = self.running.pop_first() else { break };
                self.apply(&task, route, event);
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
            self.env.now = self.env.now.saturating_add(Duration::from_secs(delay.unwrap_or(0)));
            self.keys.set_time(self.env.now);
            requests.into_iter().try_for_each(|request| self.start(request))?;
        }
        let conductor = &mut self.rehearsal.conductor;
        if conductor.status().is_completed() && conductor.has_begun() {
            conductor.render_output(self.env);
        }
        Ok(self.rehearsal)
    }

    fn start(&mut self, TaskRequest { id: task, route, actions, items_count, .. }: TaskRequest) -> Result<()> {
        if items_count.is_some() && actions.iter().all(|action| action.action.is_null()) {
            self.apply(&task, route, TaskEvent::new(None, Status::Running.into(), None));
            self.apply(&task, route, TaskEvent::new(None, Status::Succeeded.into(), Some(Arc::new(json!([])))));
            return Ok(());
        }
        for action in &actions {
            self.apply(&task, route, TaskEvent::new(action.item, Status::Running.into(), None));
        }
        actions.into_iter().try_for_each(|action| self.call(&task, route, action))
    }

    fn call(&mut self, task: &Arc<str>, route: u32, request: ActionRequest) -> Result<()> {
        let ActionRequest { action, input, untrusted, item, pool, .. } = request;
        let plan = action.as_str().and_then(|action| self.pack.actions.get(action)).map(Arc::as_ref);
        let conductor = &mut self.rehearsal.conductor;
        let checked = domain::cluster::pools::check_setting(pool.as_deref()).map_err(|error| error.to_string());
        if let Err(reason) = checked.and_then(|()| parameters::check_input(plan, &input)) {
            conductor.fail_with(ErrorEntry::new(reason).of_task(task, Some(route)));
            conductor.fail_execution(task, route, item, self.env.now);
            return Ok(());
        }
        if self.has_untrusted_results || !untrusted.is_empty() || plan.is_some_and(is_inquiry) {
            conductor.distrust_task(task);
        }
        let seq = conductor.find_task(task, route).map_or(0, |(seq, _)| seq);
        let mock = self.mocks.take(task, route, item, seq);
        let (status, result) = match &mock {
            Some(mock) => self
                .outcome(plan, &input, mock)
                .map_err(|error| format!("mock_action_executions[{}]: {error}", mock.index))?,
            None if plan.is_some_and(|plan| plan.runner.name == approval::RUNNER) => (Status::Pending, None),
            None => (Status::Succeeded, None),
        };
        let bytes = footprint(&input) + result.as_deref().map_or(0, footprint);
        budget::charge(bytes).and_then(|()| budget::check_time()).map_err(|limit| limit.to_string())?;
        let event = TaskEvent::new(item, status.into(), Some(result.unwrap_or_default()));
        match mock.as_ref().and_then(|mock| mock.given.order).filter(|_| !action.is_null()) {
            Some(order) => drop(self.running.insert((order, self.rehearsal.calls.len()), (task.clone(), route, event))),
            None => self.apply(task, route, event),
        }
        let mock = mock.map(|mock| mock.index);
        self.rehearsal.used_mocks.extend(mock);
        if !action.is_null() {
            let input = if input.is_null() { Object::new().into() } else { input };
            self.rehearsal.calls.push(Call { task: task.clone(), input, pool, mock });
        }
        Ok(())
    }

    fn outcome(&self, plan: Option<&Plan>, input: &Value, mock: &Mock<'_>) -> Result<(Status, Option<Arc<Value>>)> {
        let (status, result) = match (plan, &mock.given.response) {
            (Some(plan), _) if is_inquiry(plan) && mock.result.is_none() => {
                inquiries::outcome(plan, input, mock.given, self.env.now)?
            }
            (_, Some(_)) => return Err("the task's action isn't known to be an inquiry: use result".to_owned()),
            (_, None) => return Ok((mock.given.status.unwrap_or(Status::Succeeded), mock.result.clone())),
        };
        Ok((status, Some(Arc::new(result))))
    }

    /// Passes an event to the conductor. An error fails the workflow, as it does in the engine.
    fn apply(&mut self, task: &Arc<str>, route: u32, event: TaskEvent) {
        let conductor = &mut self.rehearsal.conductor;
        if let Err(error) = conductor.task_event(task, route, event, self.env) {
            conductor.fail_with(ErrorEntry::new(error.to_string()).of_task(task, Some(route)));
        }
    }
}

fn is_inquiry(plan: &Plan) -> bool {
    inquiry::RUNNERS.contains(&plan.runner.name.as_str())
}
