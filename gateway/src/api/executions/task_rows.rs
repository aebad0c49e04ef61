//! Rows of a workflow's tasks: what timelines and graphs show of them. Items are counted, not read.

use std::collections::{BTreeMap, HashMap, HashSet};

use api::executions::ExecutionRow;
use api::workflows::{WorkflowEngine, WorkflowStatus, WorkflowTask, WorkflowView};
use domain::executions::run::workflows::WorkflowService;
use futures::future::BoxFuture;
use model::{Execution, Id, Key, Resource, Status, Timestamp, Versioned};
use store::{Condition, Order, Query, StoreExt};

use super::row;
use crate::http::{DocumentPages, RequestContext, Result};

/// Maximum number of task instances with rows, in the workflow and those below it; of more, the latest ones have them.
const MAX_TASKS: usize = 1000;
/// Number of task instances whose executions are read at a time, and the maximum number of these executions.
const MAX_READ_TASKS: usize = 200;
const MAX_READ_EXECUTIONS: u64 = 2000;
/// Number of an execution's statuses.
const MAX_STATUSES: u64 = 20;

/// Adds rows to the views of workflows.
pub struct TaskRows<'a> {
    ctx: &'a RequestContext,
    engine: &'a dyn WorkflowService,
    /// Tasks that have not changed since then are left out.
    changed_since: Option<Timestamp>,
    /// Number of tasks that can still get rows.
    room: usize,
}

impl<'a> TaskRows<'a> {
    pub const fn new(ctx: &'a RequestContext, engine: &'a dyn WorkflowService, since: Option<Timestamp>) -> Self {
        Self { ctx, engine, changed_since: since, room: MAX_TASKS }
    }

    /// Adds to each task its `executions` (tries, oldest first, or the item that explains the status) and
    /// `item_counts`, and down to `depth` the `workflow` that it runs.
    pub fn add<'b>(&'b mut self, workflow: &'b mut WorkflowView, depth: i64) -> BoxFuture<'b, Result<()>> {
        Box::pin(async move {
            let with_items = tasks_with_items(workflow);
            let is_chain = workflow.engine == WorkflowEngine::ActionChain;
            let former_run = former_run(workflow);
            let tasks = &mut workflow.tasks;
            if let Some(since) = self.changed_since {
                tasks.retain(|task| has_changed(task, since));
            }
            let surplus = tasks.len().saturating_sub(self.room);
            tasks.drain(..surplus);
            self.room -= tasks.len();
            let has_items = |task: &WorkflowTask| with_items.contains(&task.task);
            let plain: Vec<Id> = tasks.iter().filter(|task| !has_items(task)).filter_map(|task| task.id).collect();
            let mut tries = self.tries(&plain, is_chain).await?;
            if let Some((owner, end)) = former_run {
                // Later tries are those of the re-run.
                let is_shown = |tried: &ExecutionRow| tried.parent == Some(owner) || tried.start_timestamp <= end;
                tries.values_mut().for_each(|executions| executions.retain(is_shown));
            }
            for task in tasks.iter_mut() {
                let Some(id) = task.id else { continue };
                let executions: Vec<ExecutionRow> = if has_items(task) {
                    if !matches!(task.item_counts, Some(Some(_))) {
                        task.item_counts = Some(Some(self.count_items(id).await?));
                    }
                    match self.decisive_item(id, task).await? {
                        Some(item) => vec![row::read(self.ctx.services(), &item).await?],
                        None => Vec::new(),
                    }
                } else {
                    tries.remove(&id).unwrap_or_default()
                };
                let below = executions.last().filter(|latest| latest.is_workflow && depth > 0 && !has_items(task));
                if let Some(latest) = below
                    && let Some(mut below) = self.engine.view(latest.id).await?
                {
                    self.add(&mut below, depth - 1).await?;
                    task.workflow = Some(Box::new(below));
                }
                task.executions = Some(executions);
            }
            workflow.truncated |= surplus > 0;
            Ok(())
        })
    }

    /// Returns the executions of tasks without items, oldest first.
    async fn tries(&self, tasks: &[Id], is_chain: bool) -> Result<HashMap<Id, Vec<ExecutionRow>>> {
        let mut tries: HashMap<Id, Vec<ExecutionRow>> = HashMap::new();
        for part in tasks.chunks(MAX_READ_TASKS) {
            // Tasks of action chains have the ids of their executions.
            let condition = if is_chain {
                Condition::IdIn(part.to_vec())
            } else {
                Condition::In("task_execution", part.iter().copied().map(Key::from).collect())
            };
            let find = Query::filter(condition).limit(MAX_READ_EXECUTIONS);
            let mut pages = DocumentPages::read::<Execution>(self.ctx.services(), find).await?;
            while let Some(execution) = pages.next_row::<Execution>().await? {
                let task = execution.task_execution.filter(|_| !is_chain).unwrap_or(execution.id);
                let row = row::read(self.ctx.services(), &execution).await?;
                tries.entry(task).or_default().push(row);
            }
        }
        for executions in tries.values_mut() {
            executions.sort_by_key(|execution| execution.start_timestamp);
        }
        Ok(tries)
    }

    /// Returns how many items have which status. Items that were tried again count with every try.
    async fn count_items(&self, task: Id) -> Result<BTreeMap<String, u64>> {
        let (store, collection) = (&self.ctx.services().store, Execution::COLLECTION);
        let of_task = Query::eq("task_execution", task);
        let mut counts = BTreeMap::new();
        for status in store.distinct(collection, "status", &of_task, MAX_STATUSES).await? {
            let Key::Text(name) = &status else { continue };
            let name = name.clone();
            let count = store.count(collection, &of_task.clone().and(Condition::Eq("status", status))).await?;
            counts.insert(name, count);
        }
        Ok(counts)
    }

    /// Returns a failed item, unless the task has succeeded; otherwise the one that began last.
    async fn decisive_item(&self, id: Id, task: &WorkflowTask) -> Result<Option<Versioned<Execution>>> {
        let store = &self.ctx.services().store;
        let of_task = Query::eq("task_execution", id);
        if task.status != WorkflowStatus::Execution(Status::Succeeded) {
            let failed = [Status::Failed, Status::Timeout, Status::Abandoned].map(Key::from);
            let find =
                of_task.clone().and(Condition::In("status", failed.to_vec())).order(Order::Asc("start_timestamp"));
            if let Some(execution) = store.find_first::<Execution>(&find).await? {
                return Ok(Some(execution));
            }
        }
        Ok(store.find_first::<Execution>(&of_task.order(Order::Desc("start_timestamp"))).await?)
    }
}

fn tasks_with_items(workflow: &WorkflowView) -> HashSet<String> {
    let nodes = workflow.graph.iter().flat_map(|graph| &graph.nodes);
    nodes.filter(|node| node.with_items == Some(true)).map(|node| node.name.clone()).collect()
}

/// Returns the execution that a view is of and the end of its workflow, if a re-run has continued the workflow since.
fn former_run(workflow: &WorkflowView) -> Option<(Id, Timestamp)> {
    workflow.continued_by.and(workflow.finished).map(|end| (workflow.execution, end))
}

/// Returns `true` for tasks that are under way: their executions change without them.
fn has_changed(task: &WorkflowTask, since: Timestamp) -> bool {
    !task.status.is_completed() || task.updated.is_none_or(|updated| updated >= since)
}
