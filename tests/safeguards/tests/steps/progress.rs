//! Steps that let waiting work continue.

use std::time::Duration;

use anyhow::Result;
use model::Status;
use serde_json::json;

use super::{control, events};
use crate::checks::{approvals, require, rights};
use crate::scenario::{APPROVE, Control, Job, SIGNAL, SIGNAL_NAME, User};
use crate::simulation::Simulation;
use crate::world::Work;

/// Simulated time without a change after which unfinished work counts as stuck.
const PATIENCE: Duration = Duration::from_secs(150);
/// Simulated time within which a waiting event fires once nothing holds it back.
const EVENT_PATIENCE: Duration = Duration::from_secs(16);
const MAX_ROUNDS: u32 = 2_000;

pub fn decide(sim: &mut Simulation, user: User, pick: usize, reject: bool) -> Result<bool> {
    let Some(index) = sim.world.pick(pick, Work::is_question).map(|work| work.index) else { return Ok(false) };
    respond(sim, user, index, reject)?;
    Ok(true)
}

/// Returns `true` if the response was accepted.
fn respond(sim: &mut Simulation, user: User, index: usize, reject: bool) -> Result<bool> {
    let path = format!("/inquiries/{}", sim.world.executions[index].id);
    sim.world.executions[index].shown = sim.get(User::Observer, &path)?.text;
    let question = &sim.world.executions[index];
    let (id, verb) = (question.id, if reject { "reject" } else { "approve" });
    let answer = match question.action.as_str() {
        APPROVE => sim.send(user, "POST", &format!("{path}/{verb}"), &json!({}))?,
        _ => sim.send(user, "PUT", &path, &json!({"id": id, "response": {"go": !reject}}))?,
    };
    approvals::on_decision(&sim.world, &sim.world.executions[index], user, &answer)?;
    Ok(answer.is_accepted())
}

pub fn signal(sim: &mut Simulation, user: User) -> Result<bool> {
    let mut tasks = sim.world.scenario.workflows.values().flat_map(|workflow| workflow.tasks.values());
    if !tasks.any(|task| task.does == Job::AwaitSignal) {
        return Ok(false);
    }
    let body = json!({"action": SIGNAL, "parameters": {"name": SIGNAL_NAME, "data": sim.world.new_target()}});
    rights::answered(&sim.send(user, "POST", "/executions", &body)?, sim.world.may_run(user, SIGNAL))?;
    Ok(true)
}

pub fn call_back(sim: &mut Simulation, pick: usize) -> Result<bool> {
    let (data, world) = (sim.world.new_target(), &sim.world);
    let Some(task) = world.pick(pick, |work| work.callback_path().is_some()) else { return Ok(false) };
    let Some((workflow, path)) = world.parent(task).zip(task.callback_path()) else { return Ok(false) };
    let answer = sim.call(User::Observer, "POST", path, &json!(data))?;
    require!(
        answer.status != 404 || workflow.status != Status::Running,
        "callback-lasts",
        "{workflow} has lost its URL"
    );
    if answer.is_accepted() {
        require!(workflow.is_unfinished(), "callback-expires", "{workflow} has completed, but took a callback");
        let (index, now) = (workflow.index, world.now);
        sim.world.executions[index].callbacks.push((data, now));
    }
    Ok(true)
}

pub fn finish(sim: &mut Simulation, pick: usize, fail: bool) -> Result<bool> {
    let stand_in = sim.node.stand_in()?;
    let Some(work) = sim.world.pick(pick, |work| stand_in.is_held(work.id)) else { return Ok(false) };
    stand_in.finish(work.id, if fail { Status::Failed } else { Status::Succeeded });
    Ok(true)
}

/// Approves all open questions and finishes all running actions at the same instant.
fn release_all(sim: &mut Simulation) -> Result<bool> {
    let mut has_acted = false;
    while finish(sim, 0, false)? {
        has_acted = true;
    }
    for index in 0..sim.world.executions.len() {
        has_acted |= sim.world.executions[index].is_question() && respond(sim, User::Approver, index, false)?;
    }
    Ok(has_acted)
}

pub fn drain(sim: &mut Simulation) -> Result<bool> {
    let mut rounds = 0;
    while release_all(sim)? {
        sim.settle()?;
        rounds += 1;
        require!(rounds < MAX_ROUNDS, "work-ends", "new work keeps appearing");
    }
    Ok(rounds > 0)
}

/// Resumes one workflow that a user has paused. Other workflows have to continue by themselves.
fn resume_one(sim: &mut Simulation) -> Result<bool> {
    for index in 0..sim.world.executions.len() {
        let work = &sim.world.executions[index];
        let applies = work.may_be_paused && matches!(work.status, Status::Paused | Status::Pausing);
        if applies && control::request(sim, User::Admin, index, Control::Resume)? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Removes every reason to wait, and lets the node work until nothing changes any more.
pub fn wind_down(sim: &mut Simulation) -> Result<()> {
    while events::unmute(sim, User::Admin)? {}
    let began = sim.world.now;
    for _ in 0..MAX_ROUNDS {
        drain(sim)?;
        let world = &sim.world;
        let idle = world.now.saturating_duration_since(world.last_change.max(began));
        let is_done = !world.all().any(Work::is_unfinished) && (world.alerts.is_empty() || idle > EVENT_PATIENCE);
        if is_done || idle > PATIENCE {
            break;
        }
        // A pause first has to outlast the delays.
        if idle.as_secs() > crate::scenario::DELAY_SECONDS {
            resume_one(sim)?;
        }
        sim.pass(Duration::from_secs(2))?;
    }
    Ok(())
}
