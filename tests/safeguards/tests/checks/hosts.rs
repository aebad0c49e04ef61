//! An action reaches the hosts of its group that are in service, one change at a time. `coverage` checks their approvals.

use anyhow::Result;

use super::require;
use crate::scenario::{Effect, SHARED_HOST, Switch, WORK};
use crate::world::{Work, World};

fn address_of<'a>(work: &'a Work, host: &str) -> Option<&'a str> {
    work.input.as_ref()?.hosts.get(host).map(String::as_str)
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
