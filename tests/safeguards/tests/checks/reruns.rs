//! A re-run starts what its preview has listed, and nothing else.

use anyhow::Result;
use model::execution::TaskPath;
use model::{Status, texts};

use super::require;
use crate::world::{Work, World};

/// Returns the name of a task with its items, as a re-run of the outermost workflow spells it: `a[1].b`.
pub fn item_path(world: &World, work: &Work) -> String {
    let levels = world.upwards(work).filter_map(Work::task);
    let mut names = Vec::from_iter(levels.map(|(task, item)| TaskPath::spell(task, item.map(|item| item as u32))));
    names.reverse();
    names.join(".")
}

pub fn at_end(world: &World) -> Result<()> {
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
