//! Turns the names in a re-run into the task instances, items and child executions that they stand for.

use std::collections::{BTreeMap, BTreeSet};

use api::workflows::{WorkflowStatus, WorkflowTask};
use domain::DomainError;
use domain::executions::record::ancestors::generations;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::execution::context::Field;
use model::{Execution, Id, Status, Timestamp};
use serde_json::json;
use store::{Query, StoreExt};
use workflow::engine::message::{NestedRerun, TaskRerun};
use workflow::engine::{load_conductor, view};
use workflow_state::TaskQuery;

use super::Workflows;
use super::handoff::HandoffError;
use super::rerun::Rerun;

/// Number of task instances read at a time.
const PAGE_SIZE: u32 = 1_000;

/// A task, its route, and its item.
pub(super) type Place = (String, u32, Option<u32>);

/// The latest execution at a place.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Child {
    started_at: Timestamp,
    pub id: Id,
    pub is_orquesta: bool,
    pub has_succeeded: bool,
    has_hosts: bool,
    /// Id of its task instance.
    instance: Option<Id>,
}

impl Rerun {
    pub(super) fn paths(&self) -> impl Iterator<Item = TaskPath<'_>> {
        self.tasks.iter().map(|name| TaskPath::parse(name))
    }

    /// Returns the part that concerns one child. It has no tasks if the child runs as a whole.
    pub(super) fn within(&self, (task, _, item): &Place, child: Id) -> Self {
        let rest = |name: &String| {
            Some(TaskPath::parse(name)).filter(|path| path.covers(task, *item))?.rest.map(str::to_owned)
        };
        let is_whole = self.paths().any(|path| path.covers(task, *item) && path.rest.is_none());
        // The input for an item replaces the input for its task.
        let mut edits = Vec::from_iter(&self.input);
        edits.sort_by_key(|(name, _)| TaskPath::parse(name).item.is_some());
        let part = Self {
            original: child,
            tasks: self.tasks.iter().filter(|_| !is_whole).filter_map(rest).collect(),
            reset: self.reset.iter().filter_map(rest).collect(),
            input: edits.into_iter().filter_map(|(name, input)| Some((rest(name)?, input.clone()))).collect(),
            is_failed_only: self.is_failed_only,
            after_rollback: self.after_rollback,
            restarts: self.restarts.iter().filter_map(rest).collect(),
        };
        match part.restarts.iter().find(|step| TaskPath::parse(step).rest.is_none()).cloned() {
            Some(step) => part.restarted_at(step),
            None => part,
        }
    }

    /// Returns a re-run that starts again at a step, with all its items and hosts.
    pub(super) fn restarted_at(self, step: String) -> Self {
        Self { tasks: vec![step.clone()], reset: vec![step], is_failed_only: false, restarts: Vec::new(), ..self }
    }

    pub(super) fn into_message(self, (task, route, item): Place) -> NestedRerun {
        let mut link = json!({"ref": self.original});
        if !self.tasks.is_empty() {
            (link["tasks"], link["reset"]) = (json!(self.tasks), json!(self.reset));
        }
        if !self.input.is_empty() {
            link["input"] = self.input.into();
        }
        if self.is_failed_only {
            link["failed_only"] = true.into();
        }
        if let Some(choice) = self.after_rollback {
            link["after_rollback"] = choice.as_str().into();
        }
        if !self.restarts.is_empty() {
            link["restarts"] = self.restarts.into();
        }
        NestedRerun { task, route, item, link, instance: None }
    }
}

impl Workflows {
    /// Returns the task instances of an Orquesta workflow that run again, in whole or in part.
    pub(super) async fn instances(&self, workflow: Id, rerun: &Rerun) -> Result<Vec<TaskRerun>, HandoffError> {
        let mut tasks = Vec::new();
        for task in BTreeSet::from_iter(rerun.paths().map(|path| path.task)) {
            let named = Vec::from_iter(rerun.paths().filter(|path| path.task == task).map(|path| path.item));
            let items = BTreeSet::from_iter(named.iter().flatten().copied());
            if !items.is_empty() && named.contains(&None) {
                return Err(HandoffError::refused(&format!(
                    "Name either the task \"{task}\" or some of its items, but not both."
                )));
            }
            let reset_items = rerun.reset.iter().any(|name| name == task);
            let routes = self.routes(workflow, task).await?;
            tasks.extend(routes.into_iter().map(|route| TaskRerun {
                task: task.to_owned(),
                route,
                reset_items,
                items: items.clone(),
            }));
        }
        Ok(tasks)
    }

    /// Returns the children that don't simply start from their beginning if they run again.
    pub(super) async fn parts(&self, rerun: &Rerun) -> Result<BTreeMap<Place, Rerun>, HandoffError> {
        let mut parts = BTreeMap::new();
        let is_flat = rerun.tasks.iter().chain(rerun.input.keys()).all(|name| TaskPath::parse(name).rest.is_none());
        if !rerun.is_failed_only && is_flat {
            return Ok(parts);
        }
        let before = budget::Budget::mark();
        let cleanups = Box::pin(self.cleanups(rerun)).await?;
        before.refund();
        // A later re-run may have completed further hosts.
        let run = if rerun.is_failed_only { self.head_behind(rerun.original).await?.execution } else { rerun.original };
        for (place, child) in self.children(run).await? {
            let mut part = rerun.within(&place, child.id);
            if cleanups.starting_anew.contains(&place.0) {
                part =
                    Rerun { tasks: Vec::new(), reset: Vec::new(), restarts: Vec::new(), is_failed_only: false, ..part };
            }
            if child.is_orquesta && !part.tasks.is_empty() {
                // An item that was named starts where it was told to, unless its cleanup has run.
                if place.2.is_some() && rerun.paths().any(|path| path.task == place.0 && path.item.is_none()) {
                    part.tasks = starting_points(&self.task_instances(child.id).await?, &part);
                }
                if cleanups.lists.contains(&place.0) {
                    part = Box::pin(self.restart_after_cleanup(part)).await?;
                }
            } else if part.is_failed_only && child.has_hosts && !child.has_succeeded {
                part.tasks.clear();
            } else if child.is_orquesta && !part.input.is_empty() {
                // It starts from its beginning, with the edits.
                part.is_failed_only = false;
            } else {
                continue;
            }
            before.refund();
            parts.insert(place, part);
        }
        Ok(parts)
    }

    /// Returns the innermost tasks at which a workflow has failed.
    pub(super) fn failures(&self, execution: Id) -> BoxFuture<'_, Result<BTreeSet<String>, HandoffError>> {
        Box::pin(async move {
            let (own, mut found) = (own_failures(&self.task_instances(execution).await?), BTreeSet::new());
            let (mut whole, before) = (BTreeSet::from_iter(own.clone()), budget::Budget::mark());
            for ((task, ..), child) in self.children(execution).await? {
                if child.is_orquesta && !child.has_succeeded && own.contains(&task) {
                    for inner in self.failures(child.id).await? {
                        whole.remove(&task);
                        found.insert(format!("{task}.{inner}"));
                    }
                    before.refund();
                }
            }
            Ok(&found | &whole)
        })
    }

    /// Returns the workflow's task instances. The list is empty if the workflow never began. A step that didn't start
    /// when its turn came counts as a failed instance.
    pub(super) async fn task_instances(&self, execution: Id) -> Result<Vec<WorkflowTask>, HandoffError> {
        let head = match self.head_behind(execution).await {
            Err(HandoffError::Refused(_)) => return Ok(Vec::new()),
            head => head?,
        };
        let mut view = view::workflow_view(&*self.state, &head).await?;
        // It is a command, which follows the task that has failed.
        view.tasks.retain(|task| task.task != "fail");
        if view.status != WorkflowStatus::Execution(Status::Succeeded)
            && let Some(conductor) = load_conductor(&*self.state, &head).await?
        {
            view.tasks.extend(conductor.unstarted_steps().map(|step| WorkflowTask {
                route: Some(step.route),
                before: Some(Some(step.prev.iter().map(|(edge, seq)| (edge.to_string(), *seq)).collect())),
                ..WorkflowTask::new(None, step.id.to_string(), WorkflowStatus::Execution(Status::Failed))
            }));
        }
        Ok(view.tasks)
    }

    /// Returns the tasks' executions in a run and in those that it continued, except for steps that have started anew since.
    pub(super) async fn children(&self, run: Id) -> Result<BTreeMap<Place, Child>, HandoffError> {
        let mut found = BTreeMap::<Place, Child>::new();
        let runs = generations(&self.services, run).await?;
        for parent in &runs {
            let (mut after, before) = (None, budget::Budget::mark());
            while let Some(page) = self
                .services
                .store
                .next_page::<Execution>(Query::eq("parent", parent.id), &mut after)
                .await
                .map_err(DomainError::from)?
            {
                for task in page {
                    let Some(link) = task.context.task().filter(|_| task.workflow_execution.is_some()) else {
                        continue;
                    };
                    let number = |field: &Field<u64>| u32::try_from(*field.get()?).ok();
                    let place = (
                        link.task_name.get().cloned().unwrap_or_default(),
                        number(&link.task_route).unwrap_or(0),
                        number(&link.item_id),
                    );
                    let child = Child {
                        started_at: task.start_timestamp,
                        id: task.id,
                        is_orquesta: task.is_orquesta(),
                        has_succeeded: task.status == Status::Succeeded,
                        has_hosts: !task.action_is_workflow && (task.hosts.is_some() || task.secrets.is_some()),
                        instance: task.task_execution,
                    };
                    found.entry(place).and_modify(|known| *known = child.max(*known)).or_insert(child);
                }
                before.refund();
            }
        }
        if let [_, .., first] = &runs[..]
            && let Some(head) = self.state.head(first.workflow_id()).await?
            && let Some(conductor) = load_conductor(&*self.state, &head).await?
        {
            let discarded = conductor.discarded_instances();
            found.retain(|_, child| child.instance.is_none_or(|instance| !discarded.contains(&instance)));
        }
        Ok(found)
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

pub(super) fn has_failure(task: &WorkflowTask) -> bool {
    let mut items = task.item_counts.iter().flatten().flatten();
    task.status != WorkflowStatus::Execution(Status::Succeeded)
        || items.any(|(status, count)| *count > 0 && status != Status::Succeeded.as_str())
}

fn latest(instances: &[WorkflowTask]) -> BTreeMap<&str, &WorkflowTask> {
    instances.iter().map(|task| (task.task.as_str(), task)).collect()
}

/// Returns the failed tasks after which a workflow hasn't gone on, or else all that have failed.
fn own_failures(instances: &[WorkflowTask]) -> Vec<String> {
    let handled = BTreeSet::from_iter(
        instances.iter().filter_map(|task| task.before.as_ref()?.as_ref()).flat_map(BTreeMap::values),
    );
    let failed = latest(instances).into_values().filter(|task| has_failure(task));
    let (unhandled, others): (Vec<_>, Vec<_>) =
        failed.partition(|task| task.seq.is_none_or(|seq| !handled.contains(&seq)));
    let chosen = if unhandled.is_empty() { others } else { unhandled };
    chosen.into_iter().map(|task| task.task.clone()).collect()
}

/// Returns the wanted tasks that an item's workflow has reached. If it has reached none, it continues where it failed. If it
/// never began, it has none.
fn starting_points(instances: &[WorkflowTask], wanted: &Rerun) -> Vec<String> {
    let latest = latest(instances);
    let applies = |name: &&String| {
        latest.get(TaskPath::parse(name).task).is_some_and(|task| !wanted.is_failed_only || has_failure(task))
    };
    let choices =
        [wanted.tasks.iter().filter(applies).cloned().collect(), own_failures(instances), wanted.tasks.clone()];
    choices.into_iter().find(|tasks| !tasks.is_empty() && !instances.is_empty()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use domain::executions::admit::rerun_planner::RerunScope;
    use model::Object;

    use super::*;

    #[test]
    fn child_gets_only_its_own_tasks_and_edits() {
        let tasks = ["a[1].x", "a[2].y.z", "b.x", "b", "c.x"].map(str::to_owned).to_vec();
        let input = Object::from_iter([("a[1].x".to_owned(), json!({"hosts": "web1"}))]);
        let scope = RerunScope { tasks, reset: vec!["c.x".to_owned()], is_failed_only: false };
        let rerun = Rerun { input, restarts: vec!["c[8].w".to_owned()], ..Rerun::new(Id::of_content(b""), scope) };
        let part = |task: &str, item| {
            let part = rerun.within(&(task.to_owned(), 0, item), rerun.original);
            json!([part.tasks, part.reset, part.input])
        };
        assert_eq!(part("a", Some(1)), json!([["x"], [], {"x": {"hosts": "web1"}}]));
        assert_eq!(part("a", Some(2)), json!([["y.z"], [], {}]));
        assert_eq!(part("b", None), json!([[], [], {}]));
        assert_eq!(part("c", Some(7)), json!([["x"], ["x"], {}]));
        assert_eq!(part("c", Some(8)), json!([["w"], ["w"], {}]));
    }
}
