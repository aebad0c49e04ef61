//! Decides whether a workflow can continue from some of its tasks: at the request, and again when the re-run starts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::workflows::{WorkflowStatus, WorkflowView};
use content::revisions::activation;
use domain::DomainError;
use domain::executions::admit::reapproval;
use domain::executions::admit::rerun_planner::RerunScope;
use domain::executions::record::ancestors::generations;
use domain::executions::wait::approval;
use domain::services::catalog::Plan;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::{DroppedAction, Execution, Resource as _, Status, Versioned};
use store::{Query, StoreExt};
use workflow::engine::{MISTRAL, load_conductor, mistral_rerun_refusal, view};
use workflow::orquesta::{ConductError, Program};
use workflow_state::WorkflowRow;

use super::Workflows;
use super::handoff::HandoffError;
use super::inspect::examine;
use super::rerun::{GONE, Rerun};
use super::rerun_plan::has_failure;

/// Time after which a request leaves the checks to the re-run's runner.
const CHECK_TIMEOUT: Duration = Duration::from_secs(10);

/// Adds the tasks that a user may have meant to the error about an unknown one.
fn explain(error: &ConductError, workflow: &WorkflowView) -> String {
    const MAX_NAMED: usize = 50;
    let names = std::collections::BTreeSet::from_iter(workflow.tasks.iter().map(|task| &*task.task));
    if names.is_empty() || !matches!(error, ConductError::RerunRequest(_)) {
        return error.to_string();
    }
    format!(
        "{error}. Tasks that have run: {}. Name an item by its number from 0, as in TASK[0], and a task of a child workflow as TASK.CHILD.",
        Vec::from_iter(names.into_iter().take(MAX_NAMED)).join(", ")
    )
}

impl Workflows {
    /// Returns the reason why a requested re-run can't succeed, if one is known.
    pub(super) async fn rerun_refusal(&self, execution: &Execution) -> Option<String> {
        let rerun = Rerun::from_execution(execution)?;
        let checks = async {
            self.check(rerun.clone()).await?;
            Box::pin(self.require_same_files(execution, &rerun)).await?;
            Box::pin(self.require_rollback_choice(&rerun)).await
        };
        match tokio::time::timeout(CHECK_TIMEOUT, checks).await {
            Ok(Err(HandoffError::Refused(result))) => result["errors"][0]["message"].as_str().map(str::to_owned),
            _ => None,
        }
    }

    fn check(&self, rerun: Rerun) -> BoxFuture<'_, Result<(), HandoffError>> {
        Box::pin(async move { self.require_possible(&self.head_behind(rerun.original).await?, &rerun).await })
    }

    /// Fails with [`HandoffError::Refused`] unless the workflow can continue as asked.
    pub(super) async fn require_possible(&self, head: &WorkflowRow, rerun: &Rerun) -> Result<(), HandoffError> {
        if head.finished.is_none() {
            return Err(HandoffError::refused(&ConductError::NotRerunnable.to_string()));
        }
        let runs = generations(&self.services, rerun.original).await?;
        let first = runs.last().ok_or_else(|| HandoffError::refused(GONE))?;
        let current = view::workflow_view(&*self.state, head).await?;
        // The tasks of an imported workflow have other ids.
        if first.attempt > 0 {
            self.require_history(&current).await?;
        }
        if head.engine == MISTRAL {
            let refusal = mistral_rerun_refusal(&*self.state, head, &rerun.tasks).await?;
            return refusal.map_or(Ok(()), |reason| Err(HandoffError::refused(&reason)));
        }
        let (tasks, before) = (self.instances(head.id, rerun).await?, budget::Budget::mark());
        if let Some(mut conductor) = load_conductor(&*self.state, head).await? {
            conductor.rerun(Some(&tasks)).map_err(|error| HandoffError::refused(&explain(&error, &current)))?;
        }
        before.refund();
        self.require_same_variables(&runs, &current, rerun).await?;
        if let Some(action) = Box::pin(self.dropped_call(first, rerun)).await? {
            return Err(HandoffError::refused(&format!(
                "The workflow began with an earlier revision of its pack, and would call \"{action}\", which has been \
                 removed. Re-run the whole workflow, or roll the pack back."
            )));
        }
        self.require_nested(&current, rerun).await
    }

    /// Fails if the execution of an approval, or of a workflow that may have contained one, was deleted.
    async fn require_history(&self, current: &WorkflowView) -> Result<(), HandoffError> {
        let services = &self.services;
        for node in current.graph.iter().flat_map(|graph| &graph.nodes) {
            let plan = services.catalog.plan(node.action.as_deref().unwrap_or_default()).await;
            let can_ask = |plan: &Plan| plan.is_workflow() || plan.runner.name == approval::RUNNER;
            if !plan.map_err(DomainError::from)?.as_deref().is_some_and(can_ask)
                && node.action.as_deref() != Some(workflow::steps::NESTED_ACTION)
            {
                continue;
            }
            let succeeded = WorkflowStatus::Execution(Status::Succeeded);
            let oldest = current.tasks.iter().find(|task| {
                let has_run = node.with_items != Some(true) || task.items.flatten().is_some_and(|count| count > 0);
                task.task == node.name && task.status == succeeded && has_run && task.skipped.is_none()
            });
            let Some(query) = oldest.and_then(|task| task.id).map(|id| Query::eq("task_execution", id)) else {
                continue;
            };
            if services.store.count_up_to(Execution::COLLECTION, &query, 1).await.map_err(DomainError::from)? == 0 {
                return Err(HandoffError::refused(reapproval::INCOMPLETE_HISTORY));
            }
        }
        Ok(())
    }

    /// Fails if a later re-run has reached one of the tasks anew. The workflow has only that run's variables for it.
    async fn require_same_variables(
        &self,
        runs: &[Versioned<Execution>],
        current: &WorkflowView,
        rerun: &Rerun,
    ) -> Result<(), HandoffError> {
        for run in runs.iter().take_while(|run| run.id != current.execution) {
            // A re-run that was refused has no view.
            let Some(former) = view::former_view(&*self.state, current.id, run.id).await? else { continue };
            let is_replaced = |task: &&str| current.truncated || sources(&former, task) != sources(current, task);
            let Some(task) = rerun.paths().map(|path| path.task).find(is_replaced) else { break };
            return Err(HandoffError::refused(&format!(
                "A later re-run has replaced the variables of task \"{task}\". Re-run execution {} to use the new ones, or \
                 re-run the whole workflow.",
                current.execution
            )));
        }
        Ok(())
    }

    /// Fails unless each name with a dot fits at least one of the workflows that its task ran, and unless a re-run of the
    /// failures names only these.
    async fn require_nested(&self, current: &WorkflowView, rerun: &Rerun) -> Result<(), HandoffError> {
        if !rerun.is_failed_only && rerun.paths().all(|path| path.rest.is_none()) {
            return Ok(());
        }
        let children = self.children(current.execution).await?;
        let instances = self.task_instances(current.execution).await?;
        for path in Vec::from_iter(rerun.paths()) {
            let named = Vec::from_iter(
                children.iter().filter(|((task, _, item), _)| path.covers(task, *item)).map(|(_, child)| child),
            );
            let name = TaskPath::spell(path.task, path.item);
            let by_route = BTreeMap::from_iter(
                instances.iter().filter(|task| task.task == path.task).map(|task| (task.route, has_failure(task))),
            );
            let has_succeeded = by_route.values().any(|has_failed| !has_failed)
                || (path.item.is_some() && named.iter().any(|child| child.has_succeeded));
            if rerun.is_failed_only && has_succeeded {
                return Err(HandoffError::refused(&format!(
                    "The task \"{name}\" has succeeded, so a re-run of only the failures can't begin with it."
                )));
            }
            let Some(rest) = path.rest else { continue };
            let mut outcome = Err(HandoffError::refused(&format!(
                "The task \"{name}\" ran no workflow that could be run again in part."
            )));
            for child in named {
                if child.is_orquesta && matches!(outcome, Err(HandoffError::Refused(_))) {
                    let tasks = vec![rest.to_owned()];
                    let scope = RerunScope { tasks, reset: Vec::new(), is_failed_only: rerun.is_failed_only };
                    outcome = self.check(Rerun::new(child.id, scope)).await;
                }
            }
            outcome?;
        }
        Ok(())
    }

    /// Returns an action that the re-run can reach, and that was dropped since the `first` run's revision.
    async fn dropped_call(&self, first: &Execution, rerun: &Rerun) -> Result<Option<String>, DomainError> {
        let services = &self.services;
        let pack = first.action.split('.').next().unwrap_or_default();
        let registered = services.catalog.revision(pack).await?;
        let began = first.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack).copied());
        let Some(began) = began.filter(|began| Some(*began) != registered) else { return Ok(None) };
        let Some(directory) = activation::unpacked(services, pack, began).await? else { return Ok(None) };
        let file = directory.join("actions").join(&Plan::of_execution(services, first).await?.action.entry_point);
        let Ok(text) = tokio::fs::read_to_string(file).await else { return Ok(None) };
        let Ok((document, _)) = examine(services, text).await? else { return Ok(None) };
        let (program, mut seen) = (Program::from_document(&document), BTreeSet::new());
        let mut ahead = Vec::from_iter(rerun.paths().filter_map(|path| program.graph.node_of(path.task)));
        while let Some(id) = ahead.pop() {
            let node = program.graph.get(id);
            ahead.extend(node.edges.iter().map(|edge| edge.target).filter(|target| seen.insert(*target)));
            if let Some(action) = program.definition.tasks.get(&*node.name).and_then(|task| task.action.as_deref())
                && services.catalog.action(action).await?.is_none()
                && services.store.find_first::<DroppedAction>(&Query::eq("ref", action)).await?.is_some()
            {
                return Ok(Some(action.to_owned()));
            }
        }
        Ok(None)
    }
}

/// Returns the instances that led to the latest instance of a task, by route.
fn sources(view: &WorkflowView, name: &str) -> BTreeMap<Option<u32>, BTreeMap<String, u32>> {
    let instances = view.tasks.iter().filter(|task| task.task == name);
    instances.map(|task| (task.route, task.before.clone().flatten().unwrap_or_default())).collect()
}
