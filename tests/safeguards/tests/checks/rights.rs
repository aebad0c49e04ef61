//! Nothing runs that its requester or author may not run, and rights on a task follow its workflow.

use anyhow::Result;

use super::require;
use crate::node::Answer;
use crate::scenario::User;
use crate::simulation::Simulation;
use crate::world::{Work, World};

/// Checks that a request was accepted only if it is permitted. Returns `true` if it was accepted.
pub fn answered(answer: &Answer, is_permitted: bool) -> Result<bool> {
    require!(is_permitted || !answer.is_accepted(), "request-permitted", "the user lacks the right for this request");
    Ok(answer.is_accepted())
}

pub fn may_control(world: &World, user: User, work: &Work) -> bool {
    world.may_run(user, &world.root(work).action)
}

pub fn on_start(world: &World, work: &Work) -> Result<()> {
    let Some(workflow) = world.parent(work) else {
        require!(
            world.may_run(work.requester, &work.action),
            "requester-may-run",
            "{work} runs for {}",
            work.requester
        );
        return Ok(());
    };
    if let Some(author) = workflow.author.filter(|_| !work.is_policy_approval()) {
        require!(
            world.may_run(author, &work.action),
            "author-may-run",
            "{work} runs in a workflow that {author} wrote"
        );
    }
    if let Some(editor) = world.editors.get(&work.target).filter(|_| work.target != workflow.target) {
        let is_permitted = editor.may_write() && world.may_run(*editor, &work.action);
        require!(is_permitted, "editor-may-run", "{work} runs with input from {editor}");
    }
    Ok(())
}

pub fn after_step(sim: &Simulation) -> Result<()> {
    for task in sim.world.all().filter(|work| work.is_unread && work.parent.is_some()) {
        for user in [User::Operator, User::Outsider] {
            let expected = if may_control(&sim.world, user, task) { 200 } else { 403 };
            let status = sim.get(user, &format!("/executions/{}", task.id))?.status;
            require!(status == expected, "task-follows-workflow", "{user} gets {status} for {task}");
        }
    }
    Ok(())
}
