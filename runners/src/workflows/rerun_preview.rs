//! Lists what a re-run would start, by giving its plan to a copy of the workflow's conductor.

use std::collections::{BTreeMap, BTreeSet};

use api::executions::{RerunPreview, RerunStart};
use api::workflows::{WorkflowGraph, WorkflowNodeKind};
use domain::DomainError;
use domain::executions::record::hosts;
use domain::executions::record::secrets::{self, ExecutionSecrets};
use domain::executions::show::host_results::HostResults;
use domain::secrets::masking::{Masker, SecretTexts};
use domain::services::catalog::Plan;
use futures::future::BoxFuture;
use model::execution::TaskPath;
use model::{Execution, Id, Object};
use serde_json::Value;
use store::StoreExt;
use workflow::engine::view::edited_task::is_template;
use workflow::engine::view::loop_items::{LoopItems, kept_successes};
use workflow::engine::{load_conductor, view};
use workflow::orquesta::Conductor;

use super::Workflows;
use super::handoff::HandoffError;
use super::rerun::{Rerun, steps_of};
use super::rerun_plan::{Child, Place};

/// Number of failed items that one warning names.
const MAX_NAMED_ITEMS: usize = 20;

/// The secrets of a workflow, which the names of its items must not reveal.
struct ItemMask {
    masker: Masker,
    has_secrets: bool,
}

impl ItemMask {
    fn label(&self, items: &LoopItems, item: u32) -> Option<String> {
        items.label(item, self.has_secrets).map(|label| self.masker.mask_text(&label))
    }
}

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
            let mask = self.item_mask(head.execution).await?;
            let mut loops = BTreeMap::new();
            let (upcoming, keeps_items) = match load_conductor(&*self.state, &head).await? {
                Some(mut conductor) => {
                    conductor
                        .rerun(Some(&self.instances(head.id, rerun).await?))
                        .map_err(|error| HandoffError::refused(&error.to_string()))?;
                    let upcoming = conductor.upcoming();
                    for (task, route, _) in &upcoming {
                        loops.insert((task.clone(), *route), LoopItems::new(&conductor, task, *route));
                    }
                    self.warn_of_kept_failures(&conductor, &children, &mask, above, &mut preview.warnings).await?;
                    (upcoming, false)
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
                        // If the plan resets a step that the request doesn't name, the list is being restarted.
                        let is_restart =
                            !part.reset.is_empty() && part.reset != rerun.within(&place, part.original).reset;
                        if is_restart {
                            let warning = format!(
                                "The cleanup of \"{above}{task}\" has run, so that list starts again at its first step."
                            );
                            if !preview.warnings.contains(&warning) {
                                preview.warnings.push(warning);
                            }
                        }
                        self.preview(part, &format!("{above}{name}."), preview).await?;
                        continue;
                    }
                    let element = item.zip(loops.get(&(task.clone(), *route)));
                    let mut start = RerunStart {
                        task: Some(format!("{above}{name}")),
                        action: action.clone(),
                        hosts: Vec::new(),
                        item: element.and_then(|(item, items)| mask.label(items, item)),
                    };
                    let edits = rerun.input.get(&name).or_else(|| rerun.input.get(&**task));
                    let edits = edits.and_then(|input| input.as_object());
                    if let Some(child) = children.get(&place) {
                        let left = self.describe(child.id, edits, parts.contains_key(&place), &mut start).await?;
                        if !left.is_empty() {
                            preview.warnings.push(format!(
                                "The edit takes task \"{above}{name}\" away from {}, where its work stays undone.",
                                left.join(", ")
                            ));
                        }
                    } else if edits.is_none_or(|edits| !edits.contains_key("hosts") && !edits.contains_key("host")) {
                        let host = element.and_then(|(item, items)| items.host(item));
                        start.hosts.extend(host.map(|host| mask.masker.mask_text(host)));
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

    async fn item_mask(&self, workflow: Id) -> Result<ItemMask, DomainError> {
        let services = &self.services;
        let Some(workflow) = services.store.read::<Execution>(workflow).await? else {
            return Ok(ItemMask { masker: Masker::new(&SecretTexts::default()), has_secrets: true });
        };
        // A default isn't stored with the execution.
        let plan = Plan::of_execution(services, &workflow).await?;
        Ok(ItemMask {
            masker: Masker::new(&ExecutionSecrets::open(services, &workflow)?.texts),
            has_secrets: workflow.secrets.is_some() || plan.action.parameters.values().any(may_be_secret),
        })
    }

    /// Warns of the items that have failed within `max_failures`, in tasks that the re-run doesn't repeat. It examines the
    /// child workflows of tasks without items too.
    fn warn_of_kept_failures<'a>(
        &'a self,
        conductor: &'a Conductor,
        children: &'a BTreeMap<Place, Child>,
        mask: &'a ItemMask,
        above: &'a str,
        warnings: &'a mut Vec<String>,
    ) -> BoxFuture<'a, Result<(), HandoffError>> {
        Box::pin(async move {
            let before = budget::Budget::mark();
            for instance in kept_successes(conductor) {
                before.refund();
                let path = format!("{above}{}", instance.id);
                let statuses = (0_u32..).zip(instance.items.iter().flatten());
                let failed = Vec::from_iter(statuses.filter(|(_, status)| status.is_abended()).map(|(item, _)| item));
                if !failed.is_empty() {
                    let items = LoopItems::new(conductor, &instance.id, instance.route);
                    let name = |item: &u32| mask.label(&items, *item).unwrap_or_else(|| format!("item {item}"));
                    let mut names = Vec::from_iter(failed.iter().take(MAX_NAMED_ITEMS).map(name));
                    names.extend(
                        failed.get(MAX_NAMED_ITEMS).map(|_| format!("{} more", failed.len() - MAX_NAMED_ITEMS)),
                    );
                    warnings.push(format!(
                        "Task \"{path}\" stays undone for {}: it failed there within max_failures, and this re-run \
                         doesn't repeat it. To repeat the failed items, re-run from that task without a reset.",
                        names.join(", ")
                    ));
                }
                let child = children.get(&(instance.id.to_string(), instance.route, None));
                let Some(child) = child.filter(|child| child.is_orquesta) else { continue };
                let head = match self.head_behind(child.id).await {
                    Err(HandoffError::Refused(_)) => continue,
                    head => head?,
                };
                let Some(inner) = load_conductor(&*self.state, &head).await? else { continue };
                let children = self.children(head.execution).await?;
                let mask = self.item_mask(head.execution).await?;
                self.warn_of_kept_failures(&inner, &children, &mask, &format!("{path}."), warnings).await?;
            }
            Ok(())
        })
    }

    /// Adds to `start` the action of a task's former execution, and the hosts that admission would record for its
    /// repetition. Returns the hosts on which the former execution didn't succeed and that the edits leave out.
    async fn describe(
        &self,
        former: Id,
        edits: Option<&Object>,
        is_failed_only: bool,
        start: &mut RerunStart,
    ) -> Result<Vec<String>, DomainError> {
        let services = &self.services;
        let Some(former) = services.store.read::<Execution>(former).await? else { return Ok(Vec::new()) };
        let (plan, mut parameters) =
            (Plan::of_execution(services, &former).await?, secrets::parameters(services, &former)?.into_owned());
        parameters.extend(edits.cloned().unwrap_or_default());
        let ExecutionSecrets { texts, placeholders, .. } = ExecutionSecrets::open(services, &former)?;
        let mut hosts = hosts::in_request(&plan, &parameters, &texts, &placeholders)
            .or_else(|| former.hosts.clone().filter(|_| edits.is_none()));
        if is_failed_only {
            HostResults::read(services, &former).await?.narrow(&mut hosts);
        }
        start.hosts = hosts.iter().flat_map(|hosts| hosts.names().clone()).collect();
        let moves = edits.is_some_and(|edits| edits.keys().any(|name| plan.host_parameters.contains_key(name)));
        let mut undone = former.hosts.clone().filter(|_| moves && former.status != model::Status::Succeeded);
        if undone.is_some() {
            HostResults::read(services, &former).await?.narrow(&mut undone);
        }
        start.action = former.doc.action;
        let undone = undone.iter().flat_map(|hosts| hosts.names());
        Ok(undone.filter(|host| !start.hosts.contains(host)).cloned().collect())
    }
}

/// Returns `true` if a part of a parameter's schema is secret, or has a template, which could read a secret.
fn may_be_secret(schema: &Value) -> bool {
    match schema {
        Value::Object(fields) => schema["secret"] == true || fields.values().any(may_be_secret),
        Value::Array(items) => items.iter().any(may_be_secret),
        other => other.as_str().is_some_and(is_template),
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
