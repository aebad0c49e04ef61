//! The revision and the plain settings with which an action runs are those that were approved. Nothing else asks again.

use anyhow::Result;
use model::Status;

use super::{approvals, require};
use crate::scenario::{APPROVE, Part, SHARED_HOST, Switch};
use crate::world::{Work, World};

pub fn on_request(world: &World, approval: &Work) -> Result<()> {
    let Some(guarded) = world.parent(approval).filter(|_| world.asks_again(approval)) else { return Ok(()) };
    let has_changed = world.setups_of(guarded).any(|setup| setup.edits != world.setup().edits);
    require!(
        has_changed || guarded.continues().is_some(),
        "asks-for-a-reason",
        "{approval} asks again, but nothing has changed"
    );
    Ok(())
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    for (workflow, route) in world.gates(work) {
        require_covered(world, work, workflow, approvals::asked_for(world, workflow, &route))?;
    }
    for guarded in world.upwards(work) {
        let asked = Vec::from_iter(world.children(guarded).filter(|child| child.is_policy_approval()));
        if !asked.is_empty() {
            require_covered(world, work, guarded, asked)?;
        }
    }
    Ok(())
}

/// Checks that the action got nothing from the pack of `guarded` that is newer than the latest approval.
fn require_covered<'a>(world: &'a World, work: &Work, guarded: &Work, mut asked: Vec<&'a Work>) -> Result<()> {
    let Some((input, pack)) = work.input.as_ref().zip(guarded.pack()) else { return Ok(()) };
    let run = |work| world.first_run(world.root(work));
    asked.extend(world.all().filter(|other| other.is_added_approval() && run(other) == run(work)));
    asked.retain(|approval| approval.status == Status::Succeeded);
    let approved = |part| asked.iter().map(move |approval| world.setup_at_request(approval).value(pack, part));
    let seen = || asked.iter().map(|approval| world.setup_at_request(approval));
    if let Some(address) = input.hosts.get(SHARED_HOST).filter(|_| !world.is_in_cleanup(work)) {
        let is_shown = asked.iter().any(|approval| approval.shown.contains(address));
        require!(
            is_shown || seen().any(|setup| setup.shared_address() == address),
            "hosts-approved",
            "nobody approved {address} for {work}"
        );
    }
    if input.hosts.contains_key("late") {
        let is_shown = asked.iter().any(|approval| approval.shown.contains("late, "));
        // A run keeps the members of its first approval, so a later approval also covers a host that has left since.
        let is_kept = world.downwards(world.root(work)).any(|earlier| {
            earlier.action == APPROVE
                && earlier.status == Status::Succeeded
                && asked.iter().all(|approval| earlier.setup <= approval.setup)
                && world.setup_at_request(earlier).has(&Switch::HostJoined)
        });
        require!(
            is_shown || is_kept || seen().any(|setup| setup.has(&Switch::HostJoined)),
            "hosts-approved",
            "{work} ran on a host that joined after its approval"
        );
    }
    let is_own = work.pack() == Some(pack);
    // Only an installed pack has revisions.
    if is_own && world.scenario.installed {
        require!(
            approved(Part::Script).any(|script| script >= input.script),
            "revision-approved",
            "{work} ran {}, which is newer than the approval of {guarded}",
            input.script
        );
    }
    let passed = input.callers_region.as_ref().filter(|_| world.parent(work).and_then(Work::pack) == Some(pack));
    for region in passed.into_iter().chain(is_own.then_some(&input.region)) {
        require!(
            approved(Part::Setting).any(|setting| setting >= *region),
            "settings-approved",
            "{work} got {region}, which is newer than the approval of {guarded}"
        );
        let is_informed = |approval: &&Work| {
            approval.shown.contains(region)
                || (!world.asks_again(approval)
                    && world.setup_at_request(approval).value(pack, Part::Setting) >= *region)
        };
        require!(asked.iter().any(is_informed), "change-shown", "no approval of {work} showed {region}");
    }
    Ok(())
}
