//! Steps by which users start work.

use anyhow::Result;
use model::execution::AfterRollback;
use serde_json::{Value, json};

use super::host_name;
use crate::checks::require;
use crate::checks::reruns::{item_path, machine_of};
use crate::checks::rights::answered;
use crate::scenario::{
    APPROVE, Behavior, EDITABLE, Edit, LOGIN, SECRET, Switch, User, WORK, WORKFLOWS, Way, definition,
};
use crate::simulation::Simulation;
use crate::world::{Work, World};

pub fn run(sim: &mut Simulation, user: User, action: &str, host: usize, way: Way) -> Result<bool> {
    let (target, host) = (sim.world.new_target(), host_name(host));
    let (scenario, name) = (sim.world.scenario, sim.world.setup().name_of(action));
    // The error for a command that matches no alias quotes it, with its secret.
    let setup = sim.world.setup();
    let has_alias = setup.is_registered(action) && !(action == WORK && setup.has(&Switch::Internal));
    if !scenario.has_action(action) || (way == Way::Alias && !has_alias) {
        return Ok(false);
    }
    let mut body = json!({"action": name, "parameters": {"target": target, "host": host, "token": SECRET}});
    let mut is_permitted = sim.world.may_run(user, action);
    if scenario.takes_file(action) && way != Way::Alias {
        let upload = sim.call(user, "POST", &format!("/files?name=report.json&action={name}"), &json!(target))?;
        if answered(&upload, is_permitted)? {
            body["parameters"]["report"] = upload.body;
        }
    }
    let path = match way {
        Way::Alias => {
            let command = format!("run {name} {target} on {host} with {SECRET}");
            body = json!({"command": command, "source_channel": "ops", "user": user});
            "/aliasexecution/match_and_execute"
        }
        Way::Draft if WORKFLOWS.contains(&action) => {
            body["definition"] = json!(definition(scenario, sim.world.setup(), action));
            sim.world.drafts.insert((action.to_owned(), target), user);
            is_permitted &= sim.world.may_write(user);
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
    // Every run of the shared workflow has a secret.
    let borrows_secret = user == User::Colleague && work.requester != user && is_permitted;
    let is_accepted = answered(&sim.send(user, "POST", &path, &json!({}))?, is_permitted)?;
    require!(!(is_accepted && borrows_secret), "share-lends-no-secret", "{user} reused the secret of another run");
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
            Edit::Parameter(number) => {
                work.parameters.has_member(EDITABLE[number]) && item_path(world, work).contains('[')
            }
        });
        is_editable
            && world.task_of(work).is_some()
            && world.upwards(work).all(|task| !task.context.server.chain.is_present())
            && !world.root(work).is_unfinished()
            && (!only_failed || work.status.is_failed())
    };
    let Some(work) = world.pick(pick, applies) else { return Ok(false) };
    let is_orquesta = world.upwards(work).skip(1).all(|above| above.is_orquesta());
    let names_item = is_orquesta && also.is_none() && pick % 2 == 1;
    let (task, root) = (if names_item { item_path(world, work) } else { task_path(world, work) }, world.root(work));
    let is_other = |other: &Work| {
        world.is_within(other, root) && world.task_of(other).is_some() && task_path(world, other) != task
    };
    let second = also.and_then(|pick| world.pick(pick, is_other));
    let tasks: Vec<String> = [task.clone()].into_iter().chain(second.map(|work| task_path(world, work))).collect();
    let (path, is_permitted) =
        (format!("/executions/{}/re_run", root.id), world.may_run(user, &root.action) && !world.is_guest(user, root));
    let mut body = json!({"tasks": tasks});
    if !only_failed {
        body["reset"] = json!(tasks);
    } else if is_orquesta && pick.is_multiple_of(3) {
        body["failed_only"] = json!(true);
    }
    body["after_rollback"] = json!([None, Some(AfterRollback::Restart), Some(AfterRollback::Keep)][pick / 2 % 3]);
    // An edit may be refused at once or when the task starts, so the checks judge it by its effects.
    match edit {
        Some(Edit::Target) => {
            body["input"][task] = json!({"target": target});
            sim.world.editors.insert(target, user);
        }
        Some(Edit::Deciders) => body["input"][task] = json!({"users": [user], "allow_requester": true}),
        Some(Edit::Parameter(number)) => {
            body["input"][task][EDITABLE[number]] = edited_value(world, work, EDITABLE[number]);
        }
        None => {}
    }
    let preview = sim.call(user, "POST", &format!("{path}/preview"), &body)?;
    let answer = sim.send(user, "POST", &path, &body)?;
    if answered(&answer, is_permitted)? && is_orquesta && !sim.world.is_racing {
        require!(preview.is_accepted(), "rerun-as-previewed", "the preview was refused: {}", preview.text);
        sim.world.previews.insert(serde_json::from_value(answer.body["id"].clone())?, preview.body);
    }
    Ok(true)
}

/// Returns what a user who looks at one execution enters for its parameter.
fn edited_value(world: &World, work: &Work, name: &str) -> Value {
    let machine = machine_of(world, work);
    match name {
        "machine" => json!(format!("{LOGIN}{machine}")),
        "note" => json!(format!("edited on {machine}")),
        "host" => json!(host_name(usize::from(work.host() == host_name(0)))),
        "behavior" => json!(Behavior::Succeed),
        "token" => json!(SECRET),
        // The model follows these to their sources, so they are sent back as they were.
        _ => json!(work.parameters.member(name).as_deref()),
    }
}

pub fn rerun_invalid(sim: &mut Simulation, pick: usize) -> Result<bool> {
    let applies = |work: &Work| work.parent.is_none() && work.action_is_workflow && work.has_started;
    let Some(work) = sim.world.pick(pick, applies) else { return Ok(false) };
    let (id, task) = (work.id, if work.is_unfinished() { "a" } else { "mistyped" });
    let reruns =
        |world: &World| world.all().filter(|work| work.continues() == Some(id) && work.retry_count() == 0).count();
    let before = reruns(&sim.world);
    let answer = sim.send(User::Admin, "POST", &format!("/executions/{id}/re_run"), &json!({"tasks": [task]}))?;
    sim.settle()?;
    require!(
        !answer.is_accepted() && reruns(&sim.world) == before,
        "invalid-rerun-refused",
        "a re-run from {task} has left an execution"
    );
    Ok(true)
}

/// Returns the name of a task as a re-run of the outermost workflow spells it: `a.b`.
fn task_path(world: &World, work: &Work) -> String {
    let mut names: Vec<&str> = world.upwards(work).filter_map(Work::task_name).collect();
    names.reverse();
    names.join(".")
}
