//! Re-runs a completed workflow from some of its tasks.

use std::collections::{BTreeMap, BTreeSet};

use api::workflows::{WorkflowStatus, WorkflowTask};
use domain::executions::admit::reapproval;
use domain::executions::record::ancestors::{generations, workflow_behind};
use domain::{DomainError, executions};
use model::execution::context::Field;
use model::{Execution, Id, Object, Status, Versioned, WorkflowLanguage};
use serde_json::{Value, json};
use store::{Condition, Order, Query, StoreExt};
use workflow::engine::message::{self, NestedRerun, TaskRerun};
use workflow::engine::{MISTRAL, view};
use workflow_state::{TaskQuery, WorkflowRow};

use super::Workflows;
use super::handoff::{HandoffError, context_of};
use crate::runner::Attempt;

/// Number of task instances read at a time.
const PAGE_SIZE: u32 = 1_000;
/// Maximum number of child executions of one workflow that are read.
const CHILDREN: u64 = 20_000;

pub(super) const GONE: &str = "The workflow to re-run never began, or no longer exists.";

/// The value of `re-run` in the context of an execution, and the input for the tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rerun {
    pub original: Id,
    pub tasks: Vec<String>,
    /// Tasks of which all items run again.
    pub reset: Vec<String>,
    /// Values that replace those of the tasks' inputs, by task.
    pub input: Object,
}

impl Rerun {
    /// Returns `None` unless tasks are named; without them the workflow starts from the beginning.
    pub fn from_execution(execution: &Execution) -> Option<Self> {
        let link = execution.context.server.rerun.get()?;
        let (original, tasks, reset) = (*link.original.get()?, link.tasks.texts(), link.reset.texts());
        (!tasks.is_empty()).then(|| Self { original, tasks, reset, input: execution.task_input.clone() })
    }
}

/// Tasks to run again in the workflow of a task.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct NestedTasks {
    pub tasks: Vec<String>,
    reset: Vec<String>,
    input: Object,
}

/// Tasks to run again, by the workflow that they belong to.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct RerunPlan {
    here: Vec<String>,
    /// By the task that ran their workflow.
    pub(super) below: BTreeMap<String, NestedTasks>,
}

impl RerunPlan {
    /// Splits nested names: `deploy.check` is the task `check` of the workflow that the task `deploy` ran.
    pub(super) fn from_execution(rerun: &Rerun) -> Self {
        let mut asked = Self::default();
        for name in &rerun.tasks {
            match name.split_once('.') {
                None => asked.here.push(name.clone()),
                Some((task, rest)) => {
                    let wanted = asked.below.entry(task.to_owned()).or_default();
                    wanted.tasks.push(rest.to_owned());
                    if rerun.reset.contains(name) {
                        wanted.reset.push(rest.to_owned());
                    }
                    if let Some(input) = rerun.input.get(name) {
                        wanted.input.insert(rest.to_owned(), input.clone());
                    }
                }
            }
        }
        // A task that runs again as a whole runs its entire workflow again.
        asked.below.retain(|task, _| !asked.here.contains(task));
        asked
    }
}

impl Workflows {
    /// Hands the workflow of the original execution over to the execution of `run`.
    pub(super) async fn rerun(&self, run: &Attempt<'_>, rerun: Rerun) -> Result<(), HandoffError> {
        let execution = run.execution;
        let head = self.head_behind(rerun.original).await?;
        let workflow = head.id;
        if head.execution != execution.id {
            Box::pin(self.require_possible(&head, &rerun)).await?;
        }
        // Admission has checked only the outermost workflow of the re-run.
        if head.execution != execution.id && execution.parent.is_some() {
            let user = execution.user().unwrap_or_default();
            match executions::control::steering::require_steer(&self.services, user, execution).await {
                Err(DomainError::Forbidden(denial)) => return Err(HandoffError::refused(&denial.to_string())),
                checked => checked?,
            }
        }
        if head.execution != execution.id
            && let Some(reason) = Box::pin(reapproval::refusal(&self.services, execution)).await?
        {
            return Err(HandoffError::refused(&reason));
        }
        // The workflow continues with the definition that it began with. A re-run that was refused has no authors.
        let first = generations(&self.services, rerun.original).await?.pop();
        let first = first.ok_or_else(|| HandoffError::refused(GONE))?.doc;
        let authors = domain::access::acting::current(&self.services, &first).await?.authors.clone();
        executions::update(&self.services, execution.id, |execution, _| {
            if !authors.is_empty() {
                execution.authors.clone_from(&authors);
            }
            execution.context.server.workflow_execution.set(workflow);
            if execution.is_mistral() {
                executions::add_mistral_workflow(execution, workflow);
            }
            Ok(true)
        })
        .await?;
        if head.engine == MISTRAL {
            // The workflow knows the tasks of the workflows that it runs.
            let again =
                |task: &String| TaskRerun { task: task.clone(), route: 0, reset_items: rerun.reset.contains(task) };
            let tasks = rerun.tasks.iter().map(again).collect();
            return self.continue_workflow(run, workflow, tasks, Vec::new()).await;
        }
        let asked = RerunPlan::from_execution(&rerun);
        let (mut below, before) = (Vec::new(), budget::Budget::mark());
        for (task, wanted) in &asked.below {
            for mut nested in self.below(rerun.original, task, wanted).await? {
                if nested.item.is_some()
                    && let Some(original) = original_of(&nested)
                {
                    nested.link["tasks"] = json!(starting_points(&self.task_instances(original).await?, &wanted.tasks));
                }
                before.refund();
                below.push(nested);
            }
        }
        self.continue_workflow(run, workflow, self.instances(workflow, &rerun).await?, below).await
    }

    /// Returns the workflow that an execution represents, or represented before it was re-run.
    pub(super) async fn head_behind(&self, execution: Id) -> Result<WorkflowRow, HandoffError> {
        let workflow = workflow_behind(&self.services, execution).await?;
        let workflow = workflow.ok_or_else(|| HandoffError::refused("The execution to re-run no longer exists."))?;
        self.state.head(workflow).await?.ok_or_else(|| HandoffError::refused(GONE))
    }

    /// Returns none for a workflow that never began.
    async fn task_instances(&self, execution: Id) -> Result<Vec<WorkflowTask>, HandoffError> {
        match self.head_behind(execution).await {
            Err(HandoffError::Refused(_)) => Ok(Vec::new()),
            head => Ok(view::workflow_view(&*self.state, &head?).await?.tasks),
        }
    }

    /// Returns the task instances of an Orquesta workflow that run again, in whole or in part.
    pub(super) async fn instances(&self, workflow: Id, rerun: &Rerun) -> Result<Vec<TaskRerun>, HandoffError> {
        let (asked, mut tasks) = (RerunPlan::from_execution(rerun), Vec::new());
        for task in asked.here.iter().chain(asked.below.keys()) {
            let reset_items = rerun.reset.contains(task);
            let routes = self.routes(workflow, task).await?;
            tasks.extend(routes.into_iter().map(|route| TaskRerun { task: task.clone(), route, reset_items }));
        }
        Ok(tasks)
    }

    /// Sends a workflow the request to continue from some of its tasks.
    async fn continue_workflow(
        &self,
        run: &Attempt<'_>,
        workflow: Id,
        tasks: Vec<TaskRerun>,
        below: Vec<NestedRerun>,
    ) -> Result<(), HandoffError> {
        let order = message::Rerun { tasks: Some(tasks), below, context: context_of(run, workflow) };
        let message = message::rerun(run.execution.id, order, self.services.now());
        self.engine.deliver(workflow, &message).await?;
        // The garbage collector may have deleted the workflow first, and then the message is never read.
        self.state.head(workflow).await?.ok_or_else(|| HandoffError::refused(GONE)).map(drop)
    }

    /// Returns the nested workflows of a task that run again: the last one of each route and item.
    pub(super) async fn below(
        &self,
        original: Id,
        task: &str,
        wanted: &NestedTasks,
    ) -> Result<Vec<NestedRerun>, DomainError> {
        let mut found: BTreeMap<(u32, Option<u32>), NestedRerun> = BTreeMap::new();
        for parent in generations(&self.services, original).await? {
            for child in self.workflows_of_task(parent.id, task).await? {
                let of_task = child.context.server.orquesta.get();
                let number = |field: &Field<u64>| u32::try_from(*field.get()?).ok();
                let route = of_task.and_then(|link| number(&link.task_route)).unwrap_or(0);
                let place = (route, of_task.and_then(|link| number(&link.item_id)));
                let mut link = json!({"ref": child.id, "tasks": wanted.tasks, "reset": wanted.reset});
                if !wanted.input.is_empty() {
                    link["input"] = Value::Object(wanted.input.clone());
                }
                found.entry(place).or_insert_with(|| NestedRerun {
                    task: task.to_owned(),
                    route: place.0,
                    item: place.1,
                    link,
                });
            }
        }
        Ok(found.into_values().collect())
    }

    /// Returns the workflows that a task launched, newest first.
    async fn workflows_of_task(&self, parent: Id, task: &str) -> Result<Vec<Versioned<Execution>>, DomainError> {
        let find = Query::eq("parent", parent)
            .and(Condition::Eq("runner", WorkflowLanguage::Orquesta.runner_type().into()))
            .order(Order::Desc("start_timestamp"))
            .limit(CHILDREN);
        let mut children = self.services.store.find_all::<Execution>(&find).await?;
        children.retain(|child| {
            let link = child.context.server.orquesta.get();
            link.and_then(|link| link.task_name.as_deref()) == Some(task)
        });
        Ok(children)
    }

    /// Returns all routes in which a task ran. If it never ran, returns the first route, which the engine rejects.
    async fn routes(&self, workflow: Id, task: &str) -> Result<BTreeSet<u32>, workflow_state::StateError> {
        let mut routes = BTreeSet::new();
        let mut query = TaskQuery { task: Some(task.to_owned()), limit: PAGE_SIZE, ..TaskQuery::default() };
        loop {
            let page = self.state.tasks(workflow, &query).await?;
            let Some(last) = page.last() else { break };
            query.after = Some(last.seq);
            routes.extend(page.iter().map(|task| task.route));
        }
        if routes.is_empty() {
            routes.insert(0);
        }
        Ok(routes)
    }
}

/// Returns the execution whose workflow a nested re-run continues.
pub(super) fn original_of(nested: &NestedRerun) -> Option<Id> {
    nested.link["ref"].as_str()?.parse().ok()
}

/// Returns the `wanted` tasks that an item's workflow has reached. If it has reached none, it continues where it failed.
fn starting_points<'a>(instances: &'a [WorkflowTask], wanted: &'a [String]) -> Vec<&'a str> {
    let latest = BTreeMap::from_iter(instances.iter().map(|task| (task.task.as_str(), task)));
    let names = wanted.iter().map(String::as_str);
    let reached =
        Vec::from_iter(names.clone().filter(|name| name.split('.').next().is_some_and(|own| latest.contains_key(own))));
    let failed = latest.values().filter(|task| task.status != WorkflowStatus::Execution(Status::Succeeded));
    // The workflow has gone on after such a failure.
    let handled = BTreeSet::from_iter(
        instances.iter().filter_map(|task| task.before.as_ref()?.as_ref()).flat_map(BTreeMap::values),
    );
    let unhandled = failed.clone().filter(|task| task.seq.is_none_or(|seq| !handled.contains(&seq)));
    let choices =
        [reached, unhandled.map(|task| task.task.as_str()).collect(), failed.map(|task| task.task.as_str()).collect()];
    choices.into_iter().find(|tasks| !tasks.is_empty()).unwrap_or_else(|| names.collect())
}

#[cfg(test)]
mod tests {
    use model::resource::to_object;

    use super::*;

    #[test]
    fn names_with_dots_are_of_workflows_below() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let rerun = Rerun {
            original: Id::derive("test", model::Timestamp::from_micros(0), &["x"]),
            tasks: names(&["build", "deploy.check", "deploy.roll.out", "build.twice"]),
            reset: names(&["deploy.roll.out"]),
            input: to_object(&json!({"deploy.check": {"port": 80}, "build": {"fast": true}})),
        };
        let input = to_object(&json!({"check": {"port": 80}}));
        let deploy = NestedTasks { tasks: names(&["check", "roll.out"]), reset: names(&["roll.out"]), input };
        let expected = RerunPlan { here: names(&["build"]), below: BTreeMap::from([("deploy".to_owned(), deploy)]) };
        assert_eq!(RerunPlan::from_execution(&rerun), expected);
    }
}
