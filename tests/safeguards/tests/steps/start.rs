//! Steps by which users start work.

use anyhow::Result;
use serde_json::json;

use super::host_name;
use crate::checks::rights::answered;
use crate::scenario::{APPROVE, Edit, SECRET, User, Way, definition};
use crate::simulation::Simulation;
use crate::world::{Work, World};

pub fn run(sim: &mut Simulation, user: User, action: &str, host: usize, way: Way) -> Result<bool> {
    let (target, host) = (sim.world.new_target(), host_name(host));
    let mut body = json!({"action": action, "parameters": {"target": target, "host": host, "token": SECRET}});
    let mut is_permitted = sim.world.may_run(user, action);
    let path = match (way, sim.world.scenario.workflows.get(action)) {
        (Way::Alias, _) => {
            let command = format!("run {action} {target} on {host} with {SECRET}");
            body = json!({"command": command, "source_channel": "ops", "user": user});
            "/aliasexecution/match_and_execute"
        }
        (Way::Draft, Some(workflow)) => {
            body["definition"] = json!(definition(action, workflow));
            sim.world.drafts.insert((action.to_owned(), target), user);
            is_permitted &= user.may_write();
            "/workflows/try"
        }
        _ => "/executions",
    };
    answered(&sim.send(user, "POST", path, &body)?, is_permitted)?;
    Ok(true)
}

pub fn rerun(sim: &mut Simulation, user: User, pick: usize) -> Result<bool> {
    let applies = |work: &Work| !work.is_unfinished() && !work.target.is_empty();
    let Some(work) = sim.world.pick(pick, applies) else { return Ok(false) };
    let (path, is_permitted) = (format!("/executions/{}/re_run", work.id), sim.world.may_run(user, &work.action));
    answered(&sim.send(user, "POST", &path, &json!({}))?, is_permitted)?;
    Ok(true)
}

pub fn rerun_task(
    sim: &mut Simulation,
    user: User,
    pick: usize,
    only_failed: bool,
    edit: Option<Edit>,
    also: Option<usize>,
) -> Result<bool> {
    let target = sim.world.new_target();
    let world = &sim.world;
    let applies = |work: &Work| {
        let is_editable = edit.is_none_or(|edit| match edit {
            Edit::Target => !work.target.is_empty(),
            Edit::Deciders => work.action == APPROVE,
        });
        is_editable
            && world.task_of(work).is_some()
            && world.upwards(work).all(|task| !task.context.server.chain.is_present())
            && !world.root(work).is_unfinished()
            && (!only_failed || work.status.is_failed())
    };
    let Some(work) = world.pick(pick, applies) else { return Ok(false) };
    let (task, root) = (task_path(world, work), world.root(work));
    let is_other = |other: &Work| {
        world.is_within(other, root) && world.task_of(other).is_some() && task_path(world, other) != task
    };
    let second = also.and_then(|pick| world.pick(pick, is_other));
    let tasks: Vec<String> = [work].into_iter().chain(second).map(|work| task_path(world, work)).collect();
    let (path, is_permitted) = (format!("/executions/{}/re_run", root.id), sim.world.may_run(user, &root.action));
    let mut body = json!({"tasks": tasks});
    if !only_failed {
        body["reset"] = json!(tasks);
    }
    // An edit may be refused at once or when the task starts, so the checks judge it by its effects.
    match edit {
        Some(Edit::Target) => {
            body["input"][task] = json!({"target": target});
            sim.world.editors.insert(target, user);
        }
        Some(Edit::Deciders) => body["input"][task] = json!({"users": [user], "allow_requester": true}),
        None => {}
    }
    answered(&sim.send(user, "POST", &path, &body)?, is_permitted)?;
    Ok(true)
}

/// Returns the name of a task as a re-run of the outermost workflow spells it: `a.b`.
fn task_path(world: &World, work: &Work) -> String {
    let mut names: Vec<&str> = world.upwards(work).filter_map(Work::task_name).collect();
    names.reverse();
    names.join(".")
}
