//! Nothing starts outside its window, or without the approval that a policy requires.

use anyhow::Result;
use model::Status;

use super::require;
use crate::scenario::Effect;
use crate::world::{Work, World};

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    if let Some(original) = world.all().find(|other| Some(other.liveaction_id) == work.retried()) {
        let mut approvals = world.children(original).filter(|child| child.is_policy_approval());
        let is_approved = original.has_started || approvals.all(|approval| approval.status == Status::Succeeded);
        require!(is_approved, "refusal-is-final", "{work} retries {original}, which wasn't approved");
    }
    Ok(())
}

pub fn on_start(world: &World, work: &Work) -> Result<()> {
    let is_exempt = world.upwards(work).any(|above| above.overrides_window);
    require!(is_exempt || !world.is_window_closed(work), "window-holds", "{work} started while its window was closed");
    require!(is_cleared(world, work), "policy-approved", "{work} started without an approval that showed its input");
    Ok(())
}

/// Returns `true` if no policy requires an approval of the execution, or one that showed its input was given.
fn is_cleared(world: &World, work: &Work) -> bool {
    let mut approvals = world.all().filter(|other| other.parent == Some(work.id) && other.is_policy_approval());
    world.effects_on(work).all(|effect| effect != Effect::NeedsApproval)
        || approvals.any(|approval| approval.status == Status::Succeeded && approval.shown.contains(&work.target))
}
