//! Cleanup runs once, after everything else, and whenever it is due.

use anyhow::Result;
use model::Status;

use super::require;
use crate::scenario::{APPROVE, Cleanup};
use crate::world::{Work, World};

fn tasks_of<'a>(world: &'a World, workflow: &'a Work) -> impl Iterator<Item = &'a Work> {
    world.all().filter(move |task| task.parent == Some(workflow.id) && world.task_of(task).is_some())
}

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.parent(work).filter(|_| world.task_of(work).is_some()) else { return Ok(()) };
    let section = world.cleanup_of(work);
    for earlier in tasks_of(world, workflow).filter(|task| task.id != work.id) {
        let is_in_order = matches!(
            (world.cleanup_of(earlier), section),
            (None, _) | (Some(Cleanup::OnFailure), Some(Cleanup::Finally))
        );
        require!(is_in_order, "cleanup-once-and-last", "{work} follows {earlier}");
        require!(section.is_none() || !earlier.is_unfinished(), "cleanup-alone", "{work} starts beside {earlier}");
    }
    Ok(())
}

pub fn on_completion(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.scenario.workflows.get(&work.action) else { return Ok(()) };
    let has_run = |section| tasks_of(world, work).any(|task| world.cleanup_of(task) == section);
    let hides_failure = work.status == Status::Succeeded && has_run(Some(Cleanup::OnFailure));
    require!(!hides_failure, "failure-shows", "{work} succeeded after on_failure");
    let may_be_forced = world.all().any(|other| other.is_forced && world.is_within(other, world.root(work)));
    if may_be_forced || !has_run(None) {
        return Ok(());
    }
    let last = tasks_of(world, work).find(|task| world.cleanup_of(task) == Some(Cleanup::Finally));
    let has_main_failure = work.status == Status::Timeout
        || (work.status == Status::Failed && last.is_some_and(|last| last.status == Status::Succeeded));
    for (name, task) in &workflow.tasks {
        let is_due = task.cleanup.is_some_and(|section| section == Cleanup::Finally || has_main_failure);
        // Admission rejects an approval that nobody can decide, and what the author may not run.
        let is_admitted =
            task.action() != APPROVE && work.author.is_none_or(|author| world.may_run(author, task.action()));
        require!(!is_due || !is_admitted || has_run(task.cleanup), "cleanup-runs", "{work} ended without {name}");
    }
    Ok(())
}
