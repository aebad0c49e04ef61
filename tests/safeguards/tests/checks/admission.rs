//! Waiting work starts only if it would still be admitted. Otherwise it ends with a reason.

use anyhow::Result;
use model::{ResultValue, Status};

use super::{hosts, require};
use crate::scenario::{PING, Pack, Switch, User};
use crate::world::{Work, World};

pub fn on_start(world: &World, work: &Work) -> Result<()> {
    for above in world.upwards(work).skip(1) {
        require!(above.is_unfinished() || world.is_racing, "workflow-alive", "{work} started after {above} had ended");
    }
    if work.action_is_workflow || work.action == PING { require_admitted(world, work) } else { Ok(()) }
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    let root = world.root(work);
    if let Some(report) = work.input.as_ref().and_then(|input| input.report.as_ref()) {
        let is_own = report.contains(&root.target) || world.editors.contains_key(&root.target);
        require!(is_own, "file-unchanged", "{work} got the file for {report}");
    }
    require_admitted(world, work)
}

fn require_admitted(world: &World, work: &Work) -> Result<()> {
    let is_binding = |switch: &&Switch| match switch {
        Switch::HostRetired if world.now < world.choices_known_from => false,
        Switch::KeysWithdrawn | Switch::PoolWithdrawn | Switch::HostsWithdrawn | Switch::UsesWithdrawn
            if !world.has_team(Pack::Ops) =>
        {
            false
        }
        // An administrator may start new work in a pack without a team.
        Switch::TeamDeleted(_)
            if world.setup_at_request(work).has(switch) && world.caller_of(work).and_then(User::pack).is_none() =>
        {
            false
        }
        // A cleanup task keeps these rights once it is stored.
        Switch::TeamDeleted(_) | Switch::UsesWithdrawn | Switch::OfferWithdrawn => {
            !world.is_in_cleanup(work) || world.setup_at_request(work).has(switch)
        }
        // These must not leave a change half-done.
        Switch::HostRetired
        | Switch::Removed(_)
        | Switch::Dismissed(_)
        | Switch::PoolWithdrawn
        | Switch::HostsWithdrawn => !world.is_in_cleanup(work),
        _ => true,
    };
    let refusals = Vec::from_iter(world.refusals_of(world.setup(), work).filter(is_binding));
    require!(refusals.is_empty(), "still-admitted", "{work} started despite {refusals:?}");
    Ok(())
}

pub fn on_completion(world: &World, work: &Work) -> Result<()> {
    if work.has_started || work.status != Status::Failed || (work.pack().is_none() && work.action != PING) {
        return Ok(());
    }
    let has_reason = matches!(&work.result, Some(ResultValue::Inline(result)) if result["error"].is_string());
    require!(has_reason, "refusal-explained", "{work} failed without a reason");
    let is_orphan = world.upwards(work).any(|above| above.is_lost || world.may_be_refused(above));
    let is_justified = is_orphan || world.lacks_approval(work) || hosts::may_need_maintained_host(world, work);
    require!(is_justified, "refused-for-a-reason", "{work} would still be admitted");
    Ok(())
}
