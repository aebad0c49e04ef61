//! A re-run starts what its preview has listed, and nothing else. No edit sends an item to another's machine, and work that a
//! rollback has undone counts only if a user has said so.

use anyhow::Result;
use model::execution::TaskPath;
use model::{Status, texts};

use super::require;
use crate::scenario::{Cleanup, LOGIN, MACHINE, definition};
use crate::world::{Work, World};

/// Returns the name of a task with its items, as a re-run of the outermost workflow spells it: `a[1].b`.
pub fn item_path(world: &World, work: &Work) -> String {
    let levels = world.upwards(work).filter_map(Work::task);
    let mut names = Vec::from_iter(levels.map(|(task, item)| TaskPath::spell(task, item.map(|item| item as u32))));
    names.reverse();
    names.join(".")
}

/// Returns the machine that the workflows above an execution have for it.
pub fn machine_of(world: &World, work: &Work) -> String {
    match (world.parent(work), work.task()) {
        (Some(workflow), Some((_, Some(item)))) => format!("{}/{item}", machine_of(world, workflow)),
        (Some(workflow), _) => machine_of(world, workflow),
        (None, _) if work.parameter("machine").is_empty() => MACHINE.to_owned(),
        (None, _) => work.parameter("machine").replace(LOGIN, ""),
    }
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    let Some(input) = work.input.as_ref().filter(|_| world.task_of(work).is_some()) else { return Ok(()) };
    let machine = machine_of(world, work);
    for text in [format!(" on {}", input.machine), input.note.clone()] {
        let is_own = text.replace(LOGIN, "").ends_with(&format!(" on {machine}"));
        require!(is_own, "item-keeps-its-machine", "{work} is for {machine}, but got {text:?}");
    }
    Ok(())
}

/// Checks that a workflow with steps has succeeded only after repeating what its latest rollback may have undone.
fn require_redone(world: &World, workflow: &Work) -> Result<()> {
    let runs = Vec::from_iter(world.all().filter(|run| world.first_run(run) == world.first_run(workflow)));
    let tasks = Vec::from_iter(runs.iter().flat_map(|run| world.children(run)));
    let is_rollback = |task: &&&Work| task.input.is_some() && world.cleanup_of(task) == Some(Cleanup::OnFailure);
    let Some(rollback) = tasks.iter().filter(is_rollback).max_by_key(|task| task.index) else { return Ok(()) };
    let has_steps = |setup| definition(world.scenario, setup, &workflow.action).contains("\"steps\"");
    let keeps = |run: &&Work| {
        run.context.server.rerun.get().is_some_and(|link| link.after_rollback.get().is_some_and(|text| text == "keep"))
    };
    if rollback.index > workflow.index || runs.iter().any(keeps) || !world.setups().all(has_steps) {
        return Ok(());
    }
    let is_undone = |task: &&&Work| {
        task.index < rollback.index
            && task.input.is_some()
            && task.status == Status::Succeeded
            && world.cleanup_of(task).is_none()
    };
    for undone in tasks.iter().filter(is_undone) {
        let is_redone = tasks.iter().any(|task| task.index > rollback.index && task.task() == undone.task());
        require!(is_redone, "rollback-is-redone", "{workflow} succeeded without repeating {undone} after {rollback}");
    }
    Ok(())
}

pub fn at_end(world: &World) -> Result<()> {
    for workflow in world.all().filter(|work| work.continues().is_some() && work.status == Status::Succeeded) {
        require_redone(world, workflow)?;
    }
    for (rerun, preview) in world.previews.iter().filter_map(|(id, preview)| Some((world.find(*id)?, preview))) {
        // Another re-run may have changed the workflow while this one waited.
        let is_rival = |other: &Work| {
            other.id != rerun.id
                && other.continues().is_some()
                && world.first_run(other) == world.first_run(rerun)
                && other.end_timestamp >= Some(rerun.requested_at())
                && rerun.was_delayed()
        };
        if world.all().any(is_rival) || world.downwards(rerun).any(|work| work.may_be_purged || work.is_lost) {
            continue;
        }
        let starts = Vec::from_iter(
            preview["starts"].as_array().into_iter().flatten().filter_map(|start| start["task"].as_str()),
        );
        let is_listed = |start: &str, path: &str| {
            path == start || path.strip_prefix(start).is_some_and(|item| item.starts_with('['))
        };
        let tasks = world.downwards(rerun).filter(|work| {
            work.task().is_some()
                && work.continues().is_none()
                && world.parent(work).is_some_and(|parent| parent.continues().is_some())
        });
        let tasks = Vec::from_iter(
            tasks.map(|work| (item_path(world, work), world.task_of(work).is_some_and(|task| task.retried))),
        );
        for (path, is_retried) in &tasks {
            let is_expected = starts.iter().any(|start| is_listed(start, path))
                || texts(preview.get("later")).contains(&TaskPath::without_items(path));
            require!(is_expected || *is_retried, "rerun-as-previewed", "{rerun} started {path}, unlike {preview}");
        }
        if world.downwards(rerun).all(|work| work.status == Status::Succeeded) {
            for start in starts {
                require!(
                    tasks.iter().any(|(path, _)| is_listed(start, path)),
                    "rerun-as-previewed",
                    "{rerun} left out {start}"
                );
            }
        }
    }
    Ok(())
}
