//! Nothing runs that its requester or author may not run, and rights on a task follow its workflow.

use anyhow::Result;

use super::require;
use crate::node::Answer;
use crate::scenario::{Control, Pack, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

/// Checks that a request was accepted only if it is permitted. Returns `true` if it was accepted.
pub fn answered(answer: &Answer, is_permitted: bool) -> Result<bool> {
    require!(is_permitted || !answer.is_accepted(), "request-permitted", "the user lacks the right for this request");
    Ok(answer.is_accepted())
}

pub fn may_control(world: &World, user: User, work: &Work) -> bool {
    // A member keeps control of a personal run after the deletion of the team that offered its action.
    let is_personal = work.requester == user && world.setup().excludes(User::DbTeam) && !world.setup().excludes(user);
    world.may_run(user, &world.root(work).action) || is_owner(world, user, work) || is_personal
}

/// Returns `true` if the execution belongs to a run of the user's team, or to a workflow of a pack that the user has a grant on.
fn is_owner(world: &World, user: User, work: &Work) -> bool {
    user == User::Outsider
        && !world.setup().excludes(user)
        && world.run_of_db(work).is_some_and(|run| world.scenario.teams || run.action_is_workflow)
}

/// Checks the response to a pause, a resumption or a cancellation. Returns `true` if it was accepted.
pub fn on_control(world: &World, user: User, work: &Work, change: Control, answer: &Answer) -> Result<bool> {
    require!(
        !is_owner(world, user, work) || world.has_lost_team(work, Pack::Db) || answer.status != 403,
        "owner-controls",
        "{user} may not {change:?} {work}"
    );
    if world.is_guest(user, work) {
        let cancels_run = change == Control::Cancel && world.run_of_db(work).is_some_and(|run| run.id == work.id);
        require!(cancels_run || !answer.is_accepted(), "caller-only-cancels", "{user} may {change:?} {work}");
        return Ok(answer.is_accepted());
    }
    answered(answer, may_control(world, user, work))
}

pub fn on_start(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.parent(work) else {
        require!(
            world.could_run(work.requester, &work.action),
            "requester-may-run",
            "{work} runs for {}",
            work.requester
        );
        return Ok(());
    };
    if let Some(author) = workflow.author.filter(|_| !work.is_added_approval()) {
        require!(
            world.could_run(author, &work.action),
            "author-may-run",
            "{work} runs in a workflow that {author} wrote"
        );
    }
    if let Some(editor) = world.editors.get(&work.target).filter(|_| work.target != workflow.target) {
        let is_permitted =
            world.setups_of(work).any(|setup| editor.may_write(setup)) && world.could_run(*editor, &work.action);
        require!(is_permitted, "editor-may-run", "{work} runs with input from {editor}");
    }
    Ok(())
}

pub fn after_step(sim: &Simulation) -> Result<()> {
    for task in sim.world.all().filter(|work| work.is_unread && work.parent.is_some()) {
        for user in [User::Operator, User::Outsider] {
            // Callers see only their own runs of an offered action, even after the offer.
            let root = sim.world.root(task);
            if sim.world.scenario.teams && root.pack() == Some(Pack::Db) && user == User::Operator {
                continue;
            }
            // A task that was requested without a team doesn't record an owner.
            if is_owner(&sim.world, user, task) && sim.world.setup_at_request(task).excludes(User::DbTeam) {
                continue;
            }
            let expected = if may_control(&sim.world, user, task) { 200 } else { 403 };
            let status = sim.get(user, &format!("/executions/{}", task.id))?.status;
            require!(
                status == 200 || !is_owner(&sim.world, user, task),
                "owner-sees",
                "{user} gets {status} for {task}"
            );
            require!(status == expected, "task-follows-workflow", "{user} gets {status} for {task}");
        }
    }
    Ok(())
}
