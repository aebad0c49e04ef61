//! Steps that send events to the rule, and mute it.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::host_name;
use crate::checks::rights::answered;
use crate::scenario::{Alert, RULE, User};
use crate::simulation::Simulation;
use crate::world::{FiringAlert, Mute};

pub fn notify(sim: &mut Simulation, alerts: &[Alert]) -> Result<bool> {
    let world = &mut sim.world;
    let is_enabled = world.setup().is_registered(RULE) && !world.setup().excludes(User::OpsTeam);
    let Some(rule) = world.scenario.rule.as_ref().filter(|_| is_enabled) else {
        return Ok(false);
    };
    let mut elements = Vec::new();
    for alert in alerts {
        let host = host_name(alert.host);
        if alert.resolved {
            elements.push(json!({"host": host, "status": "resolved", "resolution": "fixed"}));
            let still_fires = alerts.contains(&Alert { resolved: false, ..*alert });
            for earlier in world.alerts.iter_mut().filter(|earlier| earlier.host == host) {
                earlier.is_resolved |= rule.cancel_when.is_some() && !still_fires;
            }
        } else {
            let (target, was_muted) = (world.new_target(), world.is_muted(&host));
            elements.push(json!({"host": host, "status": "firing", "target": target}));
            world.alerts.push(FiringAlert { target, host, was_muted, is_resolved: false });
        }
    }
    let answer = sim.send(User::Admin, "POST", "/webhooks/alerts", &json!({"alerts": elements}))?;
    ensure!(answer.is_accepted(), "the webhook refused an event: {}", answer.text);
    Ok(true)
}

pub fn mute(sim: &mut Simulation, user: User, host: Option<usize>, seconds: u64) -> Result<bool> {
    if sim.world.scenario.rule.is_none() {
        return Ok(false);
    }
    let (key, until) = (host.map(host_name), sim.world.now.saturating_add(Duration::from_secs(seconds)));
    let mut body = json!({"rule": RULE, "duration": format!("{seconds}s"), "reason": "Maintenance"});
    if let Some(key) = &key {
        body["key"] = json!(key);
    }
    let answer = sim.send(user, "POST", "/rulemutes", &body)?;
    if answered(&answer, sim.world.may_mute(user))? {
        let id = answer.body["id"].as_str().context("the mute has no id")?.to_owned();
        sim.world.mutes.insert(key, Mute { id, until });
    }
    Ok(true)
}

pub fn unmute(sim: &mut Simulation, user: User) -> Result<bool> {
    let Some((key, mute)) = sim.world.mutes.pop_first() else { return Ok(false) };
    let answer = sim.send(user, "DELETE", &format!("/rulemutes/{}", mute.id), &Value::Null)?;
    answered(&answer, sim.world.may_mute(user))?;
    if !sim.world.may_mute(user) {
        sim.world.mutes.insert(key, mute);
    }
    Ok(true)
}
