//! Lists what a re-run would start, by giving its plan to a copy of the workflow's conductor.

use std::collections::BTreeSet;

use api::executions::{RerunPreview, RerunStart};
use api::workflows::{WorkflowGraph, WorkflowNodeKind};
use domain::DomainError;
use domain::executions::record::hosts;
use domain::executions::record::secrets::{self, ExecutionSecrets};
use domain::executions::show::host_results::HostResults;
use domain::services::catalog::Plan;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::{Execution, Id, Object};
use store::StoreExt;
use workflow::engine::{load_conductor, view};

use super::Workflows;
use super::handoff::HandoffError;
use super::rerun::{Rerun, steps_of};

impl Workflows {
    /// `above` is the path of the workflow, with a final dot.
    pub(super) fn preview<'a>(
        &'a self,
        rerun: &'a Rerun,
        above: &'a str,
        preview: &'a mut RerunPreview,
    ) -> BoxFuture<'a, Result<(), HandoffError>> {
        Box::pin(async move {
            let head = self.head_behind(rerun.original).await?;
            let graph = view::workflow_view(&*self.state, &head).await?.graph.unwrap_or_default();
            let (children, parts) = (self.children(head.execution).await?, self.parts(rerun).await?);
            let (upcoming, keeps_items) = match load_conductor(&*self.state, &head).await? {
                Some(mut conductor) => {
                    conductor
                        .rerun(Some(&self.instances(head.id, rerun).await?))
                        .map_err(|error| HandoffError::refused(&error.to_string()))?;
                    (conductor.upcoming(), false)
                }
                // Mistral repeats the failed tasks that are named.
                None => (rerun.tasks.iter().map(|task| (task.as_str().into(), 0, None)).collect(), true),
            };
            let before = budget::Budget::mark();
            for (task, route, items) in &upcoming {
                let Some(action) = graph
                    .nodes
                    .iter()
                    .find(|node| *node.name == **task)
                    .map_or(Some(String::new()), |node| node.action.clone())
                else {
                    continue;
                };
                let keeps_items = keeps_items && !rerun.reset.contains(&task.to_string());
                let former = children.iter().filter(|(place, child)| {
                    *place.0 == **task && place.1 == *route && !(keeps_items && child.has_succeeded)
                });
                let mut items: Vec<_> = items.as_ref().map_or_else(
                    || former.map(|(place, _)| place.2).collect(),
                    |items| items.iter().copied().map(Some).collect(),
                );
                items.extend(items.is_empty().then_some(None));
                for item in items {
                    let (place, name) = ((task.to_string(), *route, item), TaskPath::spell(task, item));
                    before.refund();
                    if let Some(part) = parts.get(&place).filter(|part| !part.tasks.is_empty()) {
                        self.preview(part, &format!("{above}{name}."), preview).await?;
                        continue;
                    }
                    let mut start =
                        RerunStart { task: Some(format!("{above}{name}")), action: action.clone(), hosts: Vec::new() };
                    if let Some(child) = children.get(&place) {
                        let edits = rerun
                            .input
                            .get(&name)
                            .or_else(|| rerun.input.get(&**task))
                            .and_then(|input| input.as_object());
                        self.describe(child.id, edits, parts.contains_key(&place), &mut start).await?;
                    }
                    preview.starts.push(start);
                }
            }
            for task in followers(&graph, upcoming.iter().map(|(task, ..)| &**task).collect()) {
                let name = TaskPath::without_items(&format!("{above}{task}"));
                if !preview.later.contains(&name) {
                    preview.later.push(name);
                }
            }
            if above.is_empty() {
                preview.rolled_back_by = Some(steps_of(&self.rollbacks(rerun).await?));
            }
            Ok(())
        })
    }

    /// Adds the action of a task's former execution, and the hosts that admission would record for its repetition.
    async fn describe(
        &self,
        former: Id,
        edits: Option<&Object>,
        is_failed_only: bool,
        start: &mut RerunStart,
    ) -> Result<(), DomainError> {
        let services = &self.services;
        let Some(former) = services.store.read::<Execution>(former).await? else { return Ok(()) };
        let (plan, mut parameters) =
            (Plan::of_execution(services, &former).await?, secrets::parameters(services, &former)?.into_owned());
        parameters.extend(edits.cloned().unwrap_or_default());
        let ExecutionSecrets { texts, placeholders, .. } = ExecutionSecrets::open(services, &former)?;
        let mut hosts = hosts::in_request(&plan, &parameters, &texts, &placeholders)
            .or_else(|| former.hosts.clone().filter(|_| edits.is_none()));
        if is_failed_only {
            HostResults::read(services, &former).await?.narrow(&mut hosts);
        }
        (start.action, start.hosts) =
            (former.doc.action, hosts.iter().flat_map(|hosts| hosts.names().clone()).collect());
        Ok(())
    }
}

/// Returns the tasks that can run after these, including the cleanup.
fn followers<'a>(graph: &'a WorkflowGraph, mut open: Vec<&'a str>) -> Vec<&'a str> {
    let mut found = BTreeSet::from_iter(graph.on_failure.iter().chain(&graph.finally).map(String::as_str));
    open.extend(&found);
    while let Some(task) = open.pop() {
        open.extend(
            graph
                .edges
                .iter()
                .filter(|edge| edge.from == task)
                .map(|edge| edge.to.as_str())
                .filter(|next| found.insert(next)),
        );
    }
    let tasks = graph.nodes.iter().filter(|node| node.kind == WorkflowNodeKind::Task).map(|node| node.name.as_str());
    tasks.filter(|task| found.contains(task)).collect()
}
