//! Orquesta workflows that StackStorm has begun, in the form in which it stores them. Converted, they can be shown, go on
//! and be re-run like others.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use model::resource::Object;
use model::{Id, Json, Timestamp};
use serde::Deserialize;
use serde_json::Value;
use workflow_state::{NewWorkflow, StateError};

use super::instance::changes;
use super::{ActiveExecution, EngineError, ORQUESTA, OrquestaInstance, Result};
use crate::orquesta::contexts::{Contexts, Link, ListId};
use crate::orquesta::state::{Items, RetryState, StagedTask, TaskState, VERSION};
use crate::orquesta::{Conductor, Context, Definition, Document, ErrorEntry, Identity, Program, State, Status};

/// A workflow execution of StackStorm, as its database has it.
#[derive(Debug, Clone, Deserialize)]
pub struct ImportedWorkflow {
    pub id: Id,
    /// Action execution that represents the workflow.
    #[serde(rename = "action_execution")]
    pub execution: Id,
    #[serde(rename = "start_timestamp")]
    pub created: Timestamp,
    #[serde(rename = "end_timestamp")]
    pub finished: Option<Timestamp>,
    /// The definition, below `spec`.
    pub spec: Value,
    /// The conductor's state: `{contexts, routes, sequence, staged, status}`.
    pub state: Value,
    #[serde(default)]
    pub errors: Vec<Value>,
    pub output: Option<Object>,
    /// Task executions, in the order in which they started.
    #[serde(skip)]
    pub tasks: Vec<ImportedTask>,
    /// Child executions that haven't completed.
    #[serde(skip)]
    pub running: BTreeMap<Id, ActiveExecution>,
}

/// A task execution of StackStorm, as its database has it.
#[derive(Debug, Clone, Deserialize)]
pub struct ImportedTask {
    pub id: Id,
    #[serde(rename = "task_id")]
    pub task: String,
    #[serde(rename = "task_route")]
    pub route: u32,
    #[serde(rename = "start_timestamp")]
    pub started: Option<Timestamp>,
    #[serde(rename = "end_timestamp")]
    pub ended: Option<Timestamp>,
    /// For a with-items task `{items: [{status, result} or null]}`.
    #[serde(default)]
    pub result: Value,
    #[serde(default, rename = "itemized")]
    pub has_items: bool,
}

impl ImportedTask {
    fn items(&self) -> &[Value] {
        let items = self.result.get("items").filter(|_| self.has_items).and_then(Value::as_array);
        items.map_or(&[], Vec::as_slice)
    }

    fn task_result(&self) -> Value {
        match self.has_items {
            true => self.items().iter().map(|item| item.get("result").cloned().unwrap_or_default()).collect(),
            false => self.result.clone(),
        }
    }
}

fn status_of(item: &Value) -> Status {
    item.get("status").and_then(Value::as_str).and_then(Status::parse).unwrap_or_default()
}

#[derive(Deserialize)]
struct StoredState {
    contexts: Vec<Arc<Context>>,
    routes: Vec<Vec<Arc<str>>>,
    sequence: Vec<StoredTask>,
    staged: Vec<StoredStaged>,
    status: Status,
}

#[derive(Deserialize)]
struct StoredTask {
    id: Arc<str>,
    route: u32,
    ctxs: ContextIndexes,
    #[serde(default)]
    prev: BTreeMap<Arc<str>, u32>,
    #[serde(default)]
    next: BTreeMap<Arc<str>, bool>,
    status: Option<Status>,
    #[serde(default)]
    term: bool,
    retry: Option<RetryState>,
}

#[derive(Deserialize)]
struct ContextIndexes {
    #[serde(rename = "in")]
    incoming: Vec<u32>,
    /// The context that each transition has published.
    #[serde(default)]
    out: Object,
}

#[derive(Deserialize)]
struct StoredStaged {
    id: Arc<str>,
    route: u32,
    ctxs: ContextIndexes,
    #[serde(default)]
    prev: BTreeMap<Arc<str>, u32>,
    #[serde(default)]
    ready: bool,
    #[serde(default)]
    completed: bool,
    #[serde(default)]
    run_on_fail: bool,
    retry: Option<Value>,
    items: Option<Vec<Value>>,
}

impl StoredState {
    /// Returns `true` if all routes, contexts and task instances exist to which others refer.
    fn is_consistent(&self) -> bool {
        let refers = |route: u32, contexts: &ContextIndexes, prev: &BTreeMap<Arc<str>, u32>| {
            let is_in = |index: u32, length: usize| usize::try_from(index).is_ok_and(|index| index < length);
            is_in(route, self.routes.len())
                && contexts.incoming.iter().all(|context| is_in(*context, self.contexts.len()))
                && prev.values().all(|before| is_in(*before, self.sequence.len()))
        };
        self.sequence.iter().all(|task| refers(task.route, &task.ctxs, &task.prev))
            && self.staged.iter().all(|task| refers(task.route, &task.ctxs, &task.prev))
    }
}

/// Lists of context indexes, each as its difference to a shorter one.
#[derive(Default)]
struct ContextLists {
    links: Vec<Link>,
    /// The list that extends another one by a context.
    longer: HashMap<(ListId, u32), ListId>,
}

impl ContextLists {
    /// Returns the number of a list, which begins with context 0.
    fn number(&mut self, list: &[u32]) -> ListId {
        let Self { links, longer } = self;
        list.iter().skip(1).fold(0, |base, context| {
            *longer.entry((base, *context)).or_insert_with(|| {
                links.push(Link::Push { base, context: *context });
                ListId::try_from(links.len() - 1).unwrap_or(ListId::MAX)
            })
        })
    }
}

/// Task executions by task and route, in the order in which they started.
type Instances<'a> = HashMap<(Arc<str>, u32), VecDeque<&'a ImportedTask>>;

impl ImportedWorkflow {
    /// Converts the workflow. Fails if its state can't be read, or doesn't belong to its definition.
    pub fn convert(self) -> Result<NewWorkflow> {
        let workflow = self.id;
        let corrupt = |reason: String| EngineError::from(StateError::Corrupt { workflow, reason });
        let document = Document::from_value(self.spec.get("spec").cloned().unwrap_or_default())
            .map_err(|error| corrupt(error.to_string()))?;
        let stored: StoredState = serde_json::from_value(self.state).map_err(|error| corrupt(error.to_string()))?;
        let errors: Result<Vec<ErrorEntry>, _> = self.errors.into_iter().map(serde_json::from_value).collect();
        let errors = errors.map_err(|error| corrupt(error.to_string()))?;
        if !stored.is_consistent() {
            return Err(corrupt("it refers to something that it doesn't contain".to_owned()));
        }

        let mut instances = Instances::new();
        for task in &self.tasks {
            instances.entry((task.task.as_str().into(), task.route)).or_default().push_back(task);
        }
        let mut lists = ContextLists::default();
        if !stored.contexts.is_empty() {
            lists.links.push(Link::Initial);
        }
        let mut executions = Vec::new();
        let mut tasks = Vec::new();
        for task in stored.sequence {
            let retries = task.retry.as_ref().map_or(0, |retry| usize::try_from(retry.tally).unwrap_or(0));
            let execution = instances.get_mut(&(task.id.clone(), task.route)).and_then(|queue| {
                // Each retry had a task execution of its own. The last one stays: its items may be staged.
                queue.drain(..retries.min(queue.len() - 1));
                if queue.len() > 1 { queue.pop_front() } else { queue.front().copied() }
            });
            tasks.push(task_state(task, execution, &mut lists));
            executions.push(execution);
        }
        let staged = stored.staged.into_iter().map(|staged| staged_task(staged, &instances, &mut lists));
        let staged: BTreeMap<u64, StagedTask> = (0..).zip(staged).collect();
        let state = State {
            version: VERSION,
            status: stored.status,
            contexts: Contexts::restore(stored.contexts, lists.links),
            routes: stored.routes,
            tasks,
            next_staged: staged.len() as u64,
            staged,
            errors,
            output: self.output.map(Json::fields_of),
            ..State::default()
        };

        let program = Arc::new(Program::new(Definition::read(&document)));
        let identity = Identity { id: workflow, created: self.created };
        let conductor = Conductor::adopt(program, identity, state).map_err(|error| corrupt(error.to_string()))?;
        let mut instance = OrquestaInstance::new(self.execution, conductor);
        instance.effects.reported = stored.status;
        instance.touched = self.running.keys().copied().collect();
        instance.running = self.running;
        instance.unstored_definition = Some(document);
        let mut changes = changes(&mut instance, 1, self.created)?;
        if let Some(finished) = &mut changes.head.finished {
            *finished = self.finished.unwrap_or(*finished);
        }
        // Executions name their task execution by its old id.
        for (row, execution) in changes.tasks.iter_mut().zip(executions) {
            let Some(execution) = execution else { continue };
            row.id = execution.id;
            row.updated = execution.ended.or(execution.started).unwrap_or(row.updated);
        }
        Ok(NewWorkflow { id: workflow, engine: ORQUESTA.to_owned(), changes })
    }
}

fn task_state(task: StoredTask, execution: Option<&ImportedTask>, lists: &mut ContextLists) -> TaskState {
    let status = task.status.unwrap_or_default();
    let completed = execution.filter(|_| status.is_completed());
    let published = task.ctxs.out.iter().next_back();
    TaskState {
        is_skipped: false,
        unstarted_items: [].into(),
        attempted_items: [].into(),
        is_superseded: false,
        is_discarded: false,
        deadline: None,
        has_timed_out: false,
        item_values: None,
        ctx_in: lists.number(&task.ctxs.incoming),
        ctx_out: published.and_then(|(transition, context)| {
            Some((transition.as_str().into(), u32::try_from(context.as_u64()?).ok()?))
        }),
        id: task.id,
        route: task.route,
        status,
        prev: task.prev,
        next: task.next,
        term: task.term,
        retry: task.retry,
        started: execution.and_then(|execution| execution.started),
        ended: completed.and_then(|execution| execution.ended),
        items: completed
            .filter(|execution| execution.has_items)
            .map(|task| task.items().iter().map(status_of).collect()),
        result: completed.map(|execution| execution.task_result().into()),
    }
}

fn staged_task(staged: StoredStaged, instances: &Instances<'_>, lists: &mut ContextLists) -> StagedTask {
    let execution = instances.get(&(staged.id.clone(), staged.route)).and_then(|queue| queue.back().copied());
    let items = staged.items.map(|stored| {
        let mut items = Items::new(stored.len());
        for (number, item) in stored.into_iter().enumerate() {
            items.set(number, status_of(&item));
            let result = execution.and_then(|execution| execution.items().get(number)?.get("result"));
            if let Some(result) = result {
                items.set_result(number, result.into());
            }
        }
        items
    });
    StagedTask {
        is_skipped: false,
        named_items: Default::default(),
        ctx_in: lists.number(&staged.ctxs.incoming),
        id: staged.id,
        route: staged.route,
        prev: staged.prev,
        ready: staged.ready,
        completed: staged.completed,
        run_on_fail: staged.run_on_fail,
        max_failures: None,
        item_values: None,
        retry_delay: staged.retry.map(|retry| retry["delay"].as_i64().unwrap_or(0)),
        items,
    }
}
