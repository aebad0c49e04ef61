//! Steps that delete stored data, or make it unavailable.

use std::time::Duration;

use anyhow::Result;
use serde_json::json;

use super::progress;
use crate::simulation::{RECOVERY_TIME, Simulation};

/// Simulated time in which the garbage collector carries out a purge.
const PURGE_TIME: Duration = Duration::from_secs(3);
/// Longer than the timeouts of workflows.
const STATE_OUTAGE: Duration = Duration::from_secs(12);
const DOWNTIME: Duration = Duration::from_secs(600);

pub fn purge(sim: &mut Simulation, pick: usize) -> Result<bool> {
    let picked = sim.world.pick(pick, |work| !work.is_unfinished() && !work.may_be_purged);
    let Some(end) = picked.and_then(|work| work.end_timestamp) else { return Ok(false) };
    let before = end.saturating_add(Duration::from_millis(1));
    sim.administer("POST", "/purge", &json!({"kind": "executions", "before": before}))?;
    for work in &mut sim.world.executions {
        work.may_be_purged |= work.end_timestamp.is_some_and(|end| end <= before);
    }
    sim.pass(PURGE_TIME).map(|()| true)
}

pub fn lose_state(sim: &mut Simulation) -> Result<bool> {
    sim.node.clear_workflow_state()?;
    for work in &mut sim.world.executions {
        work.is_lost |= work.action_is_workflow && work.has_started;
    }
    sim.node.restart().map(|()| true)
}

pub fn state_outage(sim: &mut Simulation) -> Result<bool> {
    sim.node.set_state_down(true)?;
    while progress::finish(sim, 0, false)? {}
    sim.pass(STATE_OUTAGE)?;
    sim.node.set_state_down(false)?;
    sim.pass(RECOVERY_TIME).map(|()| true)
}

pub fn downtime(sim: &mut Simulation) -> Result<bool> {
    sim.node.restart_after(DOWNTIME)?;
    // Unlike `advance`, this doesn't count towards the time of cleanups.
    sim.world.now = sim.world.now.saturating_add(DOWNTIME);
    sim.pass(RECOVERY_TIME).map(|()| true)
}
