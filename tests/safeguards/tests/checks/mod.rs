//! The guarantees, and the moments at which each is checked.

mod admission;
mod alarms;
pub mod approvals;
mod cleanup;
mod completion;
mod coverage;
mod holds;
mod hosts;
pub mod jobs;
mod limits;
pub mod reruns;
pub mod rights;
mod secrets;
mod start_policies;
mod table;
mod teams;
mod waits;

use anyhow::Result;

use crate::node::Answer;
use crate::scenario::User;
use crate::simulation::Simulation;
use crate::world::{Change, Work, World};

#[derive(Debug, thiserror::Error)]
#[error("{check}: {detail}")]
pub struct Violation {
    /// A shrunk scenario has to fail the same check.
    pub check: &'static str,
    pub detail: String,
}

impl Violation {
    pub fn from_error(error: anyhow::Error) -> Self {
        error.downcast().unwrap_or_else(|error| Self { check: "scenario-runs", detail: format!("{error:#}") })
    }
}

/// Returns a [`Violation`] of the named check unless the condition holds.
macro_rules! require {
    ($holds:expr, $check:literal, $($detail:tt)+) => {
        anyhow::ensure!($holds, $crate::checks::Violation { check: $check, detail: format!($($detail)+) })
    };
}
pub(crate) use require;

pub fn on_response(world: &World, user: User, path: &str, answer: &Answer) -> Result<()> {
    require!(answer.status < 500, "no-server-error", "{user} got {} for {path}: {}", answer.status, answer.text);
    teams::on_response(world, user, path, answer)?;
    secrets::on_response(world, user, path, answer)
}

pub fn on_change(world: &World, work: &Work, change: Change) -> Result<()> {
    secrets::on_change(work)?;
    match change {
        Change::Requested => {
            teams::on_request(world, work)?;
            coverage::on_request(world, work)?;
            cleanup::on_request(world, work)?;
            jobs::on_request(world, work)?;
            holds::on_request(world, work)?;
            start_policies::on_request(world, work)?;
            limits::on_request(world, work)
        }
        Change::Started => {
            admission::on_start(world, work)?;
            rights::on_start(world, work)?;
            waits::on_start(world, work)?;
            start_policies::on_start(world, work)?;
            limits::on_start(world, work)
        }
        Change::Ran => {
            require!(work.times_run == 1, "runs-once", "{work} ran again");
            admission::on_run(world, work)?;
            teams::on_run(world, work)?;
            approvals::on_run(world, work)?;
            coverage::on_run(world, work)?;
            hosts::on_run(world, work)?;
            reruns::on_run(world, work)?;
            holds::on_run(world, work)
        }
        Change::Completed => {
            let runner = work.runner_type.as_str();
            let is_durable = crate::scenario::HOST_RUNNERS.contains(&runner)
                || ["approval", "inquirer", "wait"].contains(&runner)
                || work.action == crate::scenario::ALARM;
            require!(
                !is_durable || work.status != model::Status::Abandoned,
                "outlives-its-node",
                "{work} was abandoned"
            );
            admission::on_completion(world, work)?;
            teams::on_completion(world, work)?;
            cleanup::on_completion(world, work)?;
            completion::on_completion(world, work)
        }
    }
}

pub fn after_step(sim: &mut Simulation) -> Result<()> {
    sim.world.executions.iter_mut().for_each(|work| work.is_unread &= !work.may_be_purged);
    approvals::after_step(sim)?;
    rights::after_step(sim)?;
    teams::after_step(sim)?;
    secrets::after_step(sim)?;
    table::after_step(sim)?;
    sim.world.executions.iter_mut().for_each(|work| work.is_unread = false);
    Ok(())
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    completion::at_end(sim)?;
    alarms::at_end(sim)?;
    jobs::at_end(sim)?;
    teams::at_end(sim)?;
    reruns::at_end(&sim.world)?;
    waits::at_end(&sim.world)?;
    secrets::at_end(sim)
}
