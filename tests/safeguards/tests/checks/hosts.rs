//! An action reaches the hosts of its group that are in service, one change at a time. `coverage` checks their approvals.

use anyhow::Result;
use model::Status;
use model::execution::{AfterRollback, TaskPath};

use super::require;
use super::reruns::item_path;
use crate::scenario::{Effect, SHARED_HOST, Switch, WORK};
use crate::world::{Work, World};

fn address_of<'a>(work: &'a Work, host: &str) -> Option<&'a str> {
    work.input.as_ref()?.hosts.get(host).map(String::as_str)
}

/// For a main task of a re-run, returns the actions that the earlier runs ran on the group of `own0`, oldest first.
fn continued_actions<'a>(world: &'a World, work: &'a Work) -> impl Iterator<Item = &'a Work> {
    let root = world.root(work);
    let is_on_group = |it: &Work| it.action == WORK && it.host() == "web0";
    let applies = world.scenario.hosts && is_on_group(work) && !world.is_in_cleanup(work);
    world.all().filter(move |other| {
        applies
            && is_on_group(other)
            && other.index < root.index
            && world.first_run(world.root(other)) == world.first_run(root)
    })
}

/// Returns `true` if a re-run names this task, and it had failed on `own0` when it last ran.
fn repeats_failure(world: &World, work: &Work) -> bool {
    let path = item_path(world, work);
    let named = world.root(work).context.server.rerun.get().and_then(|link| link.tasks.get());
    let is_named = named.into_iter().flatten().any(|task| *task == path || *task == TaskPath::without_items(&path));
    let latest = continued_actions(world, work).filter(|other| item_path(world, other) == path).last();
    is_named && latest.is_some_and(|it| it.status == Status::Failed && address_of(it, "own0").is_some())
}

/// Returns `true` if `own0` may have been in maintenance, although the task's re-run needs that host. The re-run needs
/// it if work on it is unfinished, or if a restart has to redo that work.
pub fn may_need_maintained_host(world: &World, work: &Work) -> bool {
    let mut runs = std::iter::successors(Some(world.root(work)), |run| world.find(run.continues()?));
    let is_restart = runs.any(|run| {
        let choice = run.context.server.rerun.get().and_then(|link| link.after_rollback.get());
        choice.is_some_and(|choice| choice == AfterRollback::Restart.as_str())
    });
    let is_undone = |other: &Work| other.status != Status::Succeeded || (is_restart && world.is_in_cleanup(other));
    world.setups().skip(work.setup).any(|setup| setup.has(&Switch::HostMaintained))
        && continued_actions(world, work).any(is_undone)
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    if !world.scenario.hosts || work.action != WORK {
        return Ok(());
    }
    require!(!world.lacks_right_to_hosts(work), "hosts-permitted", "{work} ran on hosts that its user may not use");
    let (root, is_cleanup) = (world.root(work), world.is_in_cleanup(work));
    let earlier = || world.all().filter(|other| other.id != work.id && other.trace_id() == work.trace_id());
    let used = |host| Vec::from_iter(earlier().filter_map(|other| address_of(other, host)));
    let was_ever = |switch| world.setups().any(|setup| setup.has(&switch));
    let is_out = world.setup().has(&Switch::HostMaintained) && !is_cleanup;
    match address_of(work, "own0") {
        Some(_) => require!(!is_out && work.host() == "web0", "host-in-service", "{work} ran on own0"),
        None => {
            require!(!repeats_failure(world, work), "failed-host-is-repeated", "{work} left out own0");
            require!(work.host() != "web0" || was_ever(Switch::HostMaintained), "no-host-missed", "{work} missed own0")
        }
    }
    let was_member = world.setups().take(work.setup + 1).any(|setup| setup.has(&Switch::HostJoined));
    require!(
        was_member || address_of(work, "late").is_none(),
        "list-is-kept",
        "{work} ran on a host that joined later"
    );

    let address = address_of(work, SHARED_HOST).unwrap_or_default();
    let is_right = match is_cleanup {
        true => {
            world.downwards(root).all(|other| other.id == work.id || address_of(other, SHARED_HOST).is_none())
                || used(SHARED_HOST).contains(&address)
        }
        false => address == world.setup().shared_address(),
    };
    require!(is_right, "host-address", "{work} reached the shared host at {address:?}");

    // All runs share that host.
    if world.effects_on(work).any(|effect| effect == Effect::OnePerHost) {
        let running = world
            .all()
            .filter(|other| other.stored.action == work.stored.action && other.has_started && other.is_unfinished());
        require!(running.count() <= 1, "one-change-at-a-time", "{work} overlaps another change");
    }
    Ok(())
}
