//! Cleanup runs once, after everything else, and to its end whenever it is due.

use anyhow::Result;
use model::Status;
use model::execution::CancelMode;

use super::{completion, require};
use crate::scenario::{CLEANUP_SECONDS, Cleanup, Deciders, Job, LIST, Switch, Task, WORK, Workflow};
use crate::world::{Work, World};

fn tasks_of<'a>(world: &'a World, workflow: &'a Work) -> impl Iterator<Item = &'a Work> {
    world.all().filter(move |task| task.parent == Some(workflow.id) && world.task_of(task).is_some())
}

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.parent(work).filter(|_| world.task_of(work).is_some()) else { return Ok(()) };
    let section = world.cleanup_of(work);
    if workflow.action == LIST && section.is_none() {
        require_restart(world, workflow, work)?;
    }
    for earlier in tasks_of(world, workflow).filter(|task| task.id != work.id) {
        if section.is_some() && world.cleanup_of(earlier) == section {
            require!(earlier.task_name() != work.task_name(), "cleanup-once-and-last", "{work} repeats {earlier}");
            continue;
        }
        let is_in_order = matches!(
            (world.cleanup_of(earlier), section),
            (None, _) | (Some(Cleanup::OnFailure), Some(Cleanup::Finally))
        );
        require!(is_in_order, "cleanup-once-and-last", "{work} follows {earlier}");
        require!(section.is_none() || !earlier.is_unfinished(), "cleanup-alone", "{work} starts beside {earlier}");
    }
    Ok(())
}

/// Checks that an item whose cleanup has run doesn't continue in the middle of its list.
fn require_restart(world: &World, list: &Work, step: &Work) -> Result<()> {
    let runs = world.all().filter(|run| run.action == LIST && world.first_run(run) == world.first_run(list));
    let tasks = Vec::from_iter(runs.flat_map(|run| tasks_of(world, run)));
    let cleanups = tasks.iter().filter(|task| task.has_started && world.cleanup_of(task).is_some());
    let Some(cleanup) = cleanups.max_by_key(|task| task.index) else { return Ok(()) };
    let is_first = |task: &Work| world.task_of(task).is_some_and(|own| own.cleanup.is_none() && own.after.is_empty());
    let has_restarted = tasks.iter().any(|task| task.index > cleanup.index && is_first(task));
    require!(has_restarted, "item-starts-again", "{step} continues after {cleanup}");
    Ok(())
}

/// Returns a failed cleanup task of one of a workflow's items.
pub fn failed_item_cleanup<'a>(world: &'a World, workflow: &'a Work) -> Option<&'a Work> {
    let tasks = tasks_of(world, workflow).filter(|list| list.action == LIST).flat_map(|list| tasks_of(world, list));
    tasks.filter(|task| world.cleanup_of(task).is_some()).find(|task| task.status.is_failed())
}

pub fn on_completion(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.scenario.workflows.get(&work.action) else { return Ok(()) };
    let has_run = |section| tasks_of(world, work).any(|task| world.cleanup_of(task) == section);
    let hides_failure = work.status == Status::Succeeded && has_run(Some(Cleanup::OnFailure));
    require!(!hides_failure, "failure-shows", "{work} succeeded after on_failure");
    if let Some(failed) = failed_item_cleanup(world, work).filter(|_| !world.may_be_forced(work)) {
        require!(work.status != Status::Succeeded, "failure-shows", "{work} succeeded although {failed} has failed");
    }
    let has_timed_out =
        workflow.short_cleanup && work.cleanup_time.is_some_and(|time| time.as_secs() + 1 >= CLEANUP_SECONDS);
    if world.may_be_forced(work) || work.is_lost || has_timed_out || !has_run(None) {
        return Ok(());
    }
    let runs = |section| tasks_of(world, work).filter(move |task| world.cleanup_of(task) == Some(section));
    let final_tasks = workflow.tasks.values().filter(|task| task.cleanup == Some(Cleanup::Finally)).count();
    let has_main_failure = has_run(Some(Cleanup::OnFailure))
        || match work.status {
            Status::Timeout => true,
            Status::Failed => {
                runs(Cleanup::Finally).filter(|task| task.status == Status::Succeeded).count() == final_tasks
            }
            Status::Canceled if work.action == LIST => {
                is_stopped_by_policy(world, work)
                    || tasks_of(world, work)
                        .any(|task| world.cleanup_of(task).is_none() && task.cancel_mode == CancelMode::Timeout)
            }
            Status::Canceled => {
                completion::was_halted_by_policy(world, work)
                    && runs(Cleanup::Finally).all(|task| task.status != Status::Canceled)
            }
            _ => false,
        };
    if has_main_failure {
        require_completed(world, work, workflow, Cleanup::OnFailure)?;
    }
    require_completed(world, work, workflow, Cleanup::Finally)
}

/// Returns `true` if nothing but a policy can have canceled an item, in its own steps or in those of another item.
fn is_stopped_by_policy(world: &World, list: &Work) -> bool {
    let root = world.root(list);
    let is_halting = |step: &Work| {
        step.status == Status::Canceled && world.may_be_canceled_by_policy(step) && !world.is_in_cleanup(step)
    };
    completion::was_halted_by_policy(world, root)
        && world.downwards(root).all(|other| other.cancel_mode != CancelMode::Timeout)
        && world.downwards(root).any(is_halting)
}

/// Checks that each task of a section has succeeded, unless one of them has failed by itself.
fn require_completed(world: &World, work: &Work, workflow: &Workflow, section: Cleanup) -> Result<()> {
    let tasks = || workflow.tasks.iter().filter(|(_, task)| task.cleanup == Some(section));
    let run_of = |name: &str| tasks_of(world, work).find(|run| run.task_name() == Some(name));
    if tasks()
        .any(|(name, task)| may_be_refused(world, work, task) || run_of(name).is_some_and(|run| has_failed(world, run)))
    {
        return Ok(());
    }
    for (name, _) in tasks() {
        let status = run_of(name).map(|run| run.status);
        require!(status.is_some(), "cleanup-runs", "{work} ended without {name}");
        require!(status == Some(Status::Succeeded), "cleanup-completes", "{name} of {work} was stopped");
    }
    Ok(())
}

/// Returns `true` if a task of a cleanup ran and failed, or was stopped by its own guards or by force.
fn has_failed(world: &World, run: &Work) -> bool {
    match run.status {
        Status::Canceled => {
            world.downwards(run).any(|below| world.is_forced(below) || world.may_be_canceled_by_policy(below))
        }
        status => status.is_failed() && (run.has_started || world.lacks_approval(run)),
    }
}

fn may_be_refused(world: &World, work: &Work, task: &Task) -> bool {
    let is_undecidable = matches!(task.does, Job::Approve(approval) if approval.deciders == Deciders::Nobody);
    is_undecidable
        || (task.action() == WORK && world.lacks_right_to_hosts(work))
        || world.setups_of(work).any(|setup| {
            let authors = [work.author, setup.authors.get(&work.action).copied()];
            let mut refusals = world.refusals(setup, task.action(), work.host(), None, Some(work));
            authors.into_iter().flatten().any(|author| !author.may_run(world.scenario, setup, task.action()))
                || refusals.any(|switch| match switch {
                    // A cleanup has to reach a host that its workflow has changed, and outlasts the removal of a pack.
                    Switch::HostRetired => !tasks_of(world, work).any(|run| run.action == WORK && run.times_run > 0),
                    Switch::Removed(pack) if work.pack() == Some(*pack) => {
                        world.setup_at_request(world.root(work)).has(switch)
                    }
                    Switch::Removed(_) => world.setup_at_start(work).has(switch),
                    _ => true,
                })
        })
}
