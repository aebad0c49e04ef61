//! The step that runs a scheduled job now.

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::checks::rights::answered;
use crate::checks::{jobs, require};
use crate::scenario::{JOB, User};
use crate::simulation::Simulation;

pub fn run(sim: &mut Simulation, user: User, is_muted: bool, re_emits: bool) -> Result<bool> {
    let (scenario, setup) = (sim.world.scenario, sim.world.setup());
    let Some(rule) = scenario.rule.as_ref().filter(|rule| rule.jobs && setup.is_registered(JOB)) else {
        return Ok(false);
    };
    let body = json!({"rule": JOB, "duration": "1h", "reason": "Maintenance"});
    let mute = is_muted.then(|| sim.send(User::Admin, "POST", "/rulemutes", &body)).transpose()?;
    let is_permitted = sim.world.may_mute(user) && sim.world.may_run(user, &rule.action);
    let answer = sim.send(user, "POST", &format!("/schedules/{JOB}/run"), &Value::Null)?;
    require!(!is_permitted || answer.status != 403, "operator-runs-job", "{user} may not run the job");
    if answered(&answer, is_permitted)? && !is_muted {
        sim.world.job_ticks += 1;
        if re_emits {
            let tick = answer.body["trigger_instance"].as_str().context("the tick has no id")?;
            sim.administer("POST", &format!("/triggerinstances/{tick}/re_emit"), &json!({}))?;
            sim.world.job_ticks += 1;
        }
    }
    sim.settle()?;
    if let Some(mute) = mute {
        let id = mute.body["id"].as_str().context("the mute has no id")?;
        sim.administer("DELETE", &format!("/rulemutes/{id}"), &Value::Null)?;
    }
    jobs::read_lists(sim).map(|()| true)
}
