//! Finds the rollbacks that may have undone successes on which a re-run would rely.
//!
//! There is no record of what an `on_failure` has undone. It therefore counts as having undone every step that may have
//! changed something. The exception is a rollback that only loops over the `succeeded` items of steps. Such a rollback
//! doesn't undo an earlier step that has no items and ran on none of the rollback's hosts, such as a migration.
//!
//! The cleanup of a nested list concerns only its own item. That item starts again without a choice, also after `finally`.

use std::collections::BTreeSet;

use domain::DomainError;
use domain::executions::show::host_results::HostResults;
use futures::future::BoxFuture;
use model::execution::hosts::host_key;
use model::execution::{AfterRollback, TaskPath};
use model::runner::{Capabilities, Effect};
use model::{Execution, Id, Status};
use store::StoreExt;
use workflow::engine::load_conductor;
use workflow::orquesta::conductor::ReachedStep;
use workflow::orquesta::{CleanupSection, Conductor};

use super::Rerun;
use crate::workflows::Workflows;
use crate::workflows::handoff::HandoffError;

/// The `on_failure` of one workflow. Its names are spelled as in a re-run of the outermost one.
#[derive(Debug)]
pub(in crate::workflows) struct Rollback {
    /// Its steps that may have changed something.
    steps: Vec<String>,
    /// The first main step that it may have undone.
    pub restart_point: String,
}

/// The tasks of a workflow that a re-run treats differently because of a cleanup.
#[derive(Debug, Default)]
pub(in crate::workflows) struct Cleanups {
    /// The nested lists that have a cleanup.
    pub lists: BTreeSet<String>,
    /// The cleanup tasks that must run from their beginning, because their earlier successes don't cover the work that
    /// the re-run repeats.
    pub starting_anew: BTreeSet<String>,
}

/// The possible changes of some executions.
#[derive(Debug, Default)]
struct Changes {
    is_possible: bool,
    /// Set if one of the changes has succeeded, at least on one host.
    has_success: bool,
    hosts: BTreeSet<String>,
}

impl Changes {
    fn add(&mut self, other: Self) {
        self.is_possible |= other.is_possible;
        self.has_success |= other.has_success;
        self.hosts.extend(other.hosts);
    }
}

/// Returns the steps of the rollbacks, without their items.
pub(in crate::workflows) fn steps_of(rollbacks: &[Rollback]) -> Vec<String> {
    let steps = rollbacks.iter().flat_map(|rollback| &rollback.steps).map(|step| TaskPath::without_items(step));
    BTreeSet::from_iter(steps).into_iter().collect()
}

impl Workflows {
    /// Fails if the re-run would rely on successes that a rollback may have undone, unless its requester has chosen that.
    pub(in crate::workflows) async fn require_rollback_choice(&self, rerun: &Rerun) -> Result<(), HandoffError> {
        if rerun.after_rollback == Some(AfterRollback::Keep) {
            return Ok(());
        }
        let rollbacks = self.rollbacks(rerun).await?;
        let Some(first) = rollbacks.first() else { return Ok(()) };
        Err(HandoffError::refused(&format!(
            "on_failure has run ({}), and may have undone work that had succeeded. Set after_rollback (in st2, \
             --after-rollback) to \"restart\" to start again at step \"{}\" with all its items, or to \"keep\" to count \
             the earlier successes as they are.",
            steps_of(&rollbacks).join(", "),
            TaskPath::without_items(&first.restart_point)
        )))
    }

    /// Returns the workflow's own rollback. If it has none, returns the rollbacks of the child workflows that the
    /// re-run continues. A rollback is left out if the re-run repeats everything that the rollback may have undone.
    pub(in crate::workflows) fn rollbacks<'a>(
        &'a self,
        rerun: &'a Rerun,
    ) -> BoxFuture<'a, Result<Vec<Rollback>, HandoffError>> {
        Box::pin(async move {
            let before = budget::Budget::mark();
            if let Some(own) = Box::pin(self.own_rollback(rerun)).await? {
                return Ok(vec![own]);
            }
            before.refund();
            let mut found = Vec::new();
            let mut parts = self.parts(rerun).await?;
            parts.retain(|_, part| !part.tasks.is_empty());
            let before = budget::Budget::mark();
            for ((task, _, item), part) in &parts {
                let child = self.services.store.read::<Execution>(part.original).await.map_err(DomainError::from)?;
                if child.is_some_and(|child| child.status == Status::Succeeded) {
                    before.refund();
                    continue;
                }
                let below = |step: &String| format!("{}.{step}", TaskPath::spell(task, *item));
                found.extend(self.rollbacks(part).await?.into_iter().map(|rollback| Rollback {
                    steps: rollback.steps.iter().map(below).collect(),
                    restart_point: below(&rollback.restart_point),
                }));
                before.refund();
            }
            Ok(found)
        })
    }

    pub(in crate::workflows) async fn cleanups(&self, rerun: &Rerun) -> Result<Cleanups, HandoffError> {
        let Some((_, conductor)) = self.conductor_behind(rerun.original).await? else { return Ok(Cleanups::default()) };
        Ok(Cleanups {
            lists: conductor.program().definition.lists_with_cleanup().cloned().collect(),
            starting_anew: conductor.tasks_starting_anew(rerun.paths().map(|path| path.task)),
        })
    }

    /// Makes the re-run of a nested list begin at its first step if it would repeat a main step after the list's cleanup.
    pub(in crate::workflows) async fn restart_after_cleanup(&self, part: Rerun) -> Result<Rerun, HandoffError> {
        let Some((_, conductor)) = self.conductor_behind(part.original).await? else { return Ok(part) };
        Ok(match conductor.restart_point(part.paths().map(|path| path.task)) {
            Some(first) => part.restarted_at(first.to_owned()),
            None => part,
        })
    }

    /// Returns the latest execution of a workflow, and its conductor. A child workflow may never have begun.
    async fn conductor_behind(&self, execution: Id) -> Result<Option<(Id, Conductor)>, HandoffError> {
        let head = match self.head_behind(execution).await {
            Err(HandoffError::Refused(_)) => return Ok(None),
            head => head?,
        };
        Ok(load_conductor(&*self.state, &head).await?.map(|conductor| (head.execution, conductor)))
    }

    async fn own_rollback(&self, rerun: &Rerun) -> Result<Option<Rollback>, HandoffError> {
        let Some((latest, conductor)) = self.conductor_behind(rerun.original).await? else { return Ok(None) };
        let cleanup = conductor.reached_steps(Some(CleanupSection::OnFailure));
        let names = conductor.step_names(None);
        let named = names.iter().position(|name| rerun.paths().any(|path| path.task == *name));
        let Some(named) = named.filter(|_| !cleanup.is_empty()) else { return Ok(None) };
        let children = self.children(latest).await?;
        let executions = |step: &ReachedStep| {
            Vec::from_iter(children.iter().filter(|(place, _)| place.0 == step.name).map(|(_, child)| child.id))
        };

        let mut undoing = Vec::<&ReachedStep>::new();
        let mut hosts = BTreeSet::<String>::new();
        for step in &cleanup {
            let changes = self.changes_of_step(step, executions(step), true).await?;
            undoing.extend(changes.is_possible.then_some(step));
            hosts.extend(changes.hosts);
        }
        if undoing.is_empty() {
            return Ok(None);
        }

        let is_for_items = undoing.iter().all(|step| !step.loops_over.is_empty());
        let is_looped_over = |name: &&str| undoing.iter().any(|step| step.loops_over.contains(*name));
        let first_loop = names.iter().position(is_looped_over).filter(|_| is_for_items).unwrap_or(0);
        let mut first = None;
        let mut has_success = false;
        let mut main = conductor.reached_steps(None);
        main.retain(|step| names[..=named].contains(&&*step.name));
        for step in main {
            let changes = self.changes_of_step(&step, executions(&step), !step.has_items).await?;
            let is_left_alone =
                names[..first_loop].contains(&&*step.name) && !step.has_items && changes.hosts.is_disjoint(&hosts);
            if changes.is_possible && !is_left_alone {
                has_success |= changes.has_success;
                first.get_or_insert(step);
            }
        }
        let Some(first) = first.filter(|first| has_success && !rerun.repeats_whole(first)) else { return Ok(None) };
        Ok(Some(Rollback { steps: undoing.iter().map(|step| step.name.clone()).collect(), restart_point: first.name }))
    }

    /// Without `needs_hosts`, stops at the first success.
    async fn changes_of_step(
        &self,
        step: &ReachedStep,
        executions: Vec<Id>,
        needs_hosts: bool,
    ) -> Result<Changes, HandoffError> {
        if executions.is_empty() {
            // They were refused, or have been deleted.
            let is_possible = can_change(Capabilities::of_action(&step.action, "").effect);
            return Ok(Changes { is_possible, has_success: is_possible && step.has_success, hosts: BTreeSet::new() });
        }
        self.changes(executions, needs_hosts).await
    }

    fn changes(&self, executions: Vec<Id>, needs_hosts: bool) -> BoxFuture<'_, Result<Changes, HandoffError>> {
        Box::pin(async move {
            let mut all = Changes::default();
            let before = budget::Budget::mark();
            for id in executions {
                let found = self.services.store.read::<Execution>(id).await.map_err(DomainError::from)?;
                if let Some(execution) = found.filter(|found| found.attempt > 0 || found.continued().is_some()) {
                    all.add(Box::pin(self.changes_of(&execution, needs_hosts)).await?);
                }
                before.refund();
                if all.has_success && !needs_hosts {
                    break;
                }
            }
            Ok(all)
        })
    }

    async fn changes_of(&self, execution: &Execution, needs_hosts: bool) -> Result<Changes, HandoffError> {
        if !can_change(Capabilities::of_action(&execution.action, &execution.runner_type).effect) {
            return Ok(Changes::default());
        }
        if execution.is_orquesta() {
            let tasks = Vec::from_iter(self.children(execution.id).await?.into_values().map(|child| child.id));
            if !tasks.is_empty() {
                return self.changes(tasks, needs_hosts).await;
            }
        }
        // The tasks of other workflows aren't examined.
        let has_success = execution.status == Status::Succeeded
            || (execution.action_is_workflow && !execution.is_orquesta())
            || !HostResults::read(&self.services, execution).await?.succeeded.is_empty();
        let hosts = execution.hosts.iter().flat_map(|hosts| hosts.names()).map(|name| host_key(name)).collect();
        Ok(Changes { is_possible: true, has_success, hosts })
    }
}

const fn can_change(effect: Effect) -> bool {
    matches!(effect, Effect::Changes | Effect::Delegates)
}

impl Rerun {
    /// Returns `true` if the step runs again from its beginning, with all its items and hosts.
    fn repeats_whole(&self, step: &ReachedStep) -> bool {
        self.tasks.contains(&step.name) && !self.is_failed_only && (!step.has_items || self.reset.contains(&step.name))
    }
}
