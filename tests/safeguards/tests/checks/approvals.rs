//! Nothing behind an approval runs unless the people that the pack names have approved its input and its definition.

use std::collections::BTreeMap;

use anyhow::Result;
use model::Status;

use super::require;
use super::rights::may_control;
use crate::node::Answer;
use crate::scenario::{Deciders, TTL_SECONDS, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

/// Time by which an expiry may be late, which allows for a crash.
const EXPIRY_MARGIN_SECONDS: u32 = 35;

pub fn on_decision(world: &World, question: &Work, user: User, answer: &Answer) -> Result<()> {
    let root = world.root(question);
    let is_named = match world.approval(question.parameter("route")).unwrap_or_default().deciders {
        _ if question.is_policy_approval() => user == User::Approver,
        Deciders::Anyone => true,
        Deciders::ApproverByName | Deciders::ApproverByRole => user == User::Approver,
        Deciders::NotRequester => user != root.requester,
        Deciders::Nobody => false,
    };
    if is_named && (user == User::Approver || (may_control(world, user, question) && !world.is_guest(user, question))) {
        // Whoever requested an earlier run may count as a requester too.
        let has_requested =
            world.all().any(|run| run.requester == user && world.first_run(run) == world.first_run(root));
        // A caller needn't inherit the decisions of a deleted team.
        require!(
            answer.status != 403 || has_requested || world.is_caller(user, question),
            "deciders-unchanged",
            "{user} can't decide {question}"
        );
    } else {
        require!(!answer.is_accepted(), "decider-named", "{user} decided {question}");
    }
    Ok(())
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    let root = world.root(work);
    for (workflow, route) in world.gates(work) {
        let asked = asked_for(world, workflow, &route);
        require!(is_approved(world, &asked), "approved", "{work} ran although {route} isn't approved");
        let shows_input = |approval: &Work| approval.shown.contains(&work.target);
        let covering = asked.iter().filter(|approval| approval.status == Status::Succeeded && shows_input(approval));
        let version = covering.map(|approval| approval.version).max();
        require!(version.is_some(), "input-approved", "{work} acts on {}, which {route} didn't show", work.target);
        // An edit of an action applies to workflows in progress. So a re-run may use a version that has run before, or
        // one that was saved after the re-run's request.
        let same_workflow = world.all().filter(|other| world.first_run(world.root(other)) == world.first_run(root));
        let used = same_workflow.filter(|other| world.root(other).id != root.id).map(|other| other.version).max();
        let is_covered = version.max(used) >= Some(work.version.min(root.version));
        require!(is_covered, "definition-approved", "{work} has changed since {route} was approved");
    }
    Ok(())
}

/// Returns the approvals with this route that a workflow has asked for in any of its runs, and those that re-runs of the
/// workflows above it have asked for again, the oldest first.
pub fn asked_for<'a>(world: &'a World, workflow: &Work, route: &str) -> Vec<&'a Work> {
    let deciders = |route: &str| world.approval(route).map(|approval| approval.deciders);
    // A re-run asks once for all approvals with the same deciders.
    let stands_for = |approval: &Work| match world.task_of(approval) {
        Some(_) => approval.parameter("route") == route,
        None => deciders(approval.parameter("route")) == deciders(route),
    };
    let runs: Vec<_> = world.upwards(workflow).map(|above| world.first_run(above)).collect();
    let counts = |approval: &Work| world.parent(approval).is_some_and(|asker| runs.contains(&world.first_run(asker)));
    world.all().filter(|approval| stands_for(approval) && counts(approval)).collect()
}

/// Returns `true` if the latest decision for each item is an approval. One that a re-run asked for covers all items.
fn is_approved(world: &World, asked: &[&Work]) -> bool {
    let mut latest = BTreeMap::new();
    for approval in asked {
        if world.task_of(approval).is_some() {
            let status = latest.entry(approval.task()).or_insert(approval.status);
            if approval.status.is_completed() {
                *status = approval.status;
            }
        } else if approval.status == Status::Succeeded {
            latest.values_mut().for_each(|status| *status = Status::Succeeded);
        }
    }
    !latest.is_empty() && latest.values().all(|status| *status == Status::Succeeded)
}

pub fn after_step(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    let listed = sim.get(User::Approver, "/inquiries?view=row")?;
    let is_whole_list = world.all().filter(|work| work.is_question()).count() < 50;
    for question in world.all().filter(|work| work.is_question()) {
        let is_listed = listed.text.contains(&question.id.to_string());
        require!(is_listed || !is_whole_list, "question-listed", "/inquiries lacks {question}");
        let expires = world.approval(question.parameter("route")).is_some_and(|approval| approval.expires);
        let asked_at = question.log.last().map_or(world.now, |change| change.timestamp);
        let age = world.now.saturating_duration_since(asked_at).as_secs();
        let is_overdue = expires && age >= u64::from(TTL_SECONDS + EXPIRY_MARGIN_SECONDS);
        require!(!is_overdue, "approval-expires", "{question} is still open after {age} s");
    }
    Ok(())
}
