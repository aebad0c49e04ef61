//! Steps that pause, resume and cancel executions.

use std::time::Duration;

use anyhow::{Context, Result};
use model::{BulkChange, Status};
use serde_json::{Value, json};

use crate::checks::require;
use crate::checks::rights::{self, answered, may_control};
use crate::scenario::{APPROVE, Control, Pack, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

/// Simulated seconds for a bulk change, which waits for a lease to end after a crash.
const BULK_SECONDS: u32 = 90;

pub fn one(sim: &mut Simulation, user: User, pick: usize, change: Control) -> Result<bool> {
    let applies = |work: &Work| match change {
        Control::Pause => work.action_is_workflow && work.is_unfinished(),
        Control::Resume => matches!(work.status, Status::Paused | Status::Pausing),
        Control::Cancel | Control::ForceCancel => work.is_unfinished(),
    };
    let Some(index) = sim.world.pick(pick, applies).map(|work| work.index) else { return Ok(false) };
    request(sim, user, index, change)?;
    Ok(true)
}

/// Returns `true` if the change was accepted.
pub fn request(sim: &mut Simulation, user: User, index: usize, change: Control) -> Result<bool> {
    let work = &sim.world.executions[index];
    let path = format!("/executions/{}", work.id);
    let answer = match change {
        Control::Pause => sim.send(user, "PUT", &path, &json!({"status": Status::Pausing}))?,
        Control::Resume => sim.send(user, "PUT", &path, &json!({"status": Status::Resuming}))?,
        Control::ForceCancel => sim.send(user, "PUT", &path, &json!({"status": Status::Canceled, "force": true}))?,
        Control::Cancel => sim.send(user, "DELETE", &path, &Value::Null)?,
    };
    let is_accepted = rights::on_control(&sim.world, user, &sim.world.executions[index], change, &answer)?;
    if is_accepted {
        sim.world.executions[index].forced_by.extend((change == Control::ForceCancel).then_some(user));
        note(&mut sim.world, index, change);
    }
    Ok(is_accepted)
}

pub fn set_status(sim: &mut Simulation, user: User, pick: usize, fail: bool) -> Result<bool> {
    let applies = |work: &Work| work.has_started && work.is_unfinished() && !work.action_is_workflow;
    let Some(work) = sim.world.pick(pick, applies) else { return Ok(false) };
    let is_permitted = work.action != APPROVE && may_control(&sim.world, user, work) && !sim.world.is_guest(user, work);
    let (path, status) = (format!("/executions/{}", work.id), if fail { Status::Failed } else { Status::Succeeded });
    answered(&sim.send(user, "PUT", &path, &json!({"status": status}))?, is_permitted)?;
    Ok(true)
}

pub fn override_window(sim: &mut Simulation, user: User, pick: usize) -> Result<bool> {
    let applies = |work: &Work| work.status == Status::Delayed && sim.world.is_window_closed(work);
    let Some((index, id)) = sim.world.pick(pick, applies).map(|work| (work.index, work.id)) else { return Ok(false) };
    let answer = sim.send(user, "POST", &format!("/executions/{id}/override_window"), &json!({"reason": "outage"}))?;
    sim.world.executions[index].overrides_window |= answered(&answer, user == User::Admin)?;
    Ok(true)
}

fn note(world: &mut World, index: usize, change: Control) {
    let work = &world.executions[index];
    match change {
        Control::Cancel | Control::ForceCancel => world.executions[index].is_canceled = true,
        Control::Pause => {
            world.executions[index].is_paused = true;
            world.executions[index].may_be_paused = true;
        }
        Control::Resume => {
            // Resuming a workflow also resumes those below it.
            let related = world.all().filter(|other| world.is_within(other, work));
            for index in related.map(|other| other.index).collect::<Vec<_>>() {
                world.executions[index].is_paused = false;
            }
        }
    }
}

pub fn bulk(sim: &mut Simulation, user: User, change: BulkChange) -> Result<bool> {
    let body = json!({"change": change, "match": {"action": "ops.*", "parent": "null"}});
    let answer = sim.send(user, "POST", "/executions/bulk", &body)?;
    let Some(id) = answer.body["id"].as_str() else { return Ok(true) };
    let is_selected =
        |work: &&Work| work.parent.is_none() && work.pack() == Some(Pack::Ops) && sim.world.may_run(user, &work.action);
    let selected: Vec<usize> = sim.world.all().filter(is_selected).map(|work| work.index).collect();
    // The change takes effect at some time before the operation ends: it permits from now on, and forbids from then on.
    for &index in &selected {
        match change {
            BulkChange::Resume => note(&mut sim.world, index, Control::Resume),
            BulkChange::Cancel => sim.world.executions[index].may_be_canceled = true,
            BulkChange::Pause => sim.world.executions[index].may_be_paused = true,
            BulkChange::Rerun => {}
        }
    }
    let was_running: Vec<bool> = sim.world.all().map(|work| work.status == Status::Running).collect();
    let operation = wait_for(sim, user, id)?;
    for index in selected.into_iter().filter(|index| was_running[*index] && operation["failed"] == 0) {
        match change {
            BulkChange::Cancel => note(&mut sim.world, index, Control::Cancel),
            BulkChange::Pause => note(&mut sim.world, index, Control::Pause),
            BulkChange::Resume | BulkChange::Rerun => {}
        }
    }
    Ok(true)
}

pub fn cancel_pack(sim: &mut Simulation, pack: Pack) -> Result<bool> {
    let is_selected = |work: &Work| work.pack() == Some(pack) && work.is_unfinished();
    if !sim.world.all().any(is_selected) {
        return Ok(false);
    }
    sim.world.executions.iter_mut().for_each(|work| work.may_be_canceled |= is_selected(work));
    let body = json!({"change": BulkChange::Cancel, "match": {"action": format!("{pack}.*")}});
    let answer = sim.send(User::Admin, "POST", "/executions/bulk", &body)?;
    wait_for(sim, User::Admin, answer.body["id"].as_str().context("the bulk change has no id")?).map(|_| true)
}

fn wait_for(sim: &mut Simulation, user: User, operation: &str) -> Result<Value> {
    let mut seconds = 0;
    loop {
        sim.pass(Duration::from_secs(1))?;
        let answer = sim.get(user, &format!("/executions/bulk/{operation}"))?;
        if !answer.body["ended_at"].is_null() {
            return Ok(answer.body);
        }
        seconds += 1;
        require!(seconds < BULK_SECONDS, "bulk-change-ends", "it is still {}", answer.text);
    }
}
