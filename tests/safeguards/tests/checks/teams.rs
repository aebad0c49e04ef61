//! A team's work acts as that team, and the other team learns nothing of it.

use anyhow::{Result, ensure};

use super::require;
use crate::scenario::{User, WIPE};
use crate::simulation::Simulation;
use crate::world::{Work, World};

const LISTS: [&str; 5] =
    ["/executions", "/inquiries?view=row&state=completed", "/ruleenforcements", "/triggerinstances", "/traces"];

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    require!(work.requester != User::DbTeam, "events-stay-in-team", "an event of ops has led to {work}");
    let is_system = world.scenario.teams && work.requester == User::System;
    require!(!is_system, "rule-acts-as-team", "{work} runs for the system user");
    Ok(())
}

pub fn on_run(world: &World, work: &Work) -> Result<()> {
    let team = if work.action == WIPE { User::DbTeam } else { User::OpsTeam };
    let expected = if world.scenario.teams { team } else { work.requester };
    require!(work.principal == expected.to_string(), "acts-as-team", "{work} has the rights of {}", work.principal);
    Ok(())
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    for path in LISTS.into_iter().filter(|_| world.scenario.teams) {
        let answer = sim.get(User::Outsider, path)?;
        ensure!(answer.is_accepted(), "a member of db can't read {path}: {}", answer.text);
        let text = answer.text.replace(' ', "");
        for work in world.all().filter(|work| world.root(work).action.starts_with("ops.")) {
            let is_listed = ["id", "execution_id", "object_id"]
                .iter()
                .any(|field| text.contains(&format!("\"{field}\":\"{}\"", work.id)));
            require!(!is_listed, "lists-stay-in-team", "a member of db finds {work} in {path}");
        }
    }
    Ok(())
}
