//! Steps that change actions, policies and configurations.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::checks::rights::answered;
use crate::scenario::{Effect, Policy, SECRET, User, WORK, definition, files};
use crate::simulation::Simulation;

pub fn save(sim: &mut Simulation, user: User, action: &str) -> Result<bool> {
    let Some(workflow) = sim.world.scenario.workflows.get(action) else { return Ok(false) };
    let mut body = files::workflow_action(action, workflow);
    let content = format!("# Saved by {user}\n{}", definition(action, workflow));
    body["data_files"] = json!([{"file_path": body["entry_point"], "content": content}]);
    if answered(&sim.send(user, "PUT", &format!("/actions/{action}"), &body)?, user.may_write())? {
        sim.world.authors.insert(action.to_owned(), user);
    }
    Ok(true)
}

pub fn redefine(sim: &mut Simulation) -> Result<bool> {
    sim.world.version += 1;
    let body = files::stand_in_action(sim.world.scenario, WORK, sim.world.version);
    let answer = sim.send(User::Admin, "PUT", &format!("/actions/{WORK}"), &body)?;
    ensure!(answer.is_accepted(), "can't change {WORK}: {}", answer.text);
    Ok(true)
}

pub fn block(sim: &mut Simulation, action: &str) -> Result<bool> {
    let body = files::policy("db.block", &Policy { action: action.to_owned(), effect: Effect::DelayAbove(0) });
    answered(&sim.send(User::Outsider, "POST", "/policies", &body)?, false)?;
    Ok(true)
}

pub fn configure(sim: &mut Simulation) -> Result<bool> {
    sim.node.write(&files::config_schema(true))?;
    sim.register(&["db"])?;
    let answer = sim.send(User::Admin, "PUT", "/configs/db", &json!({"url": "db1", "password": SECRET}))?;
    ensure!(answer.is_accepted(), "can't configure db: {}", answer.text);
    Ok(true)
}

pub fn roll_back(sim: &mut Simulation) -> Result<bool> {
    sim.node.write(&files::config_schema(false))?;
    sim.register(&["db"])?;
    Ok(true)
}
