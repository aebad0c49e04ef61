//! A job runs once for each permitted request, and the list of schedules shows no run that its reader may not view.

use anyhow::{Result, ensure};

use super::require;
use crate::scenario::{JOB, JOB_HOST, OTHER_JOB, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

fn count_runs(world: &World) -> usize {
    world.all().filter(|work| work.belongs_to_job() && work.retry_count() == 0).count()
}

pub fn on_request(world: &World, work: &Work) -> Result<()> {
    require!(work.target != OTHER_JOB, "tick-reaches-one-job", "another job of the timer requested {work}");
    require!(count_runs(world) <= world.job_ticks, "job-runs-on-request", "no unmuted tick accounts for {work}");
    Ok(())
}

pub fn read_lists(sim: &Simulation) -> Result<()> {
    for user in User::ALL {
        let answer = sim.get(user, "/schedules")?;
        ensure!(answer.is_accepted() || user != User::Admin, "can't list the schedules: {}", answer.text);
        let Some(job) = answer.body.as_array().into_iter().flatten().find(|job| job["ref"] == JOB) else { continue };
        require!(user != User::Outsider, "lists-stay-in-team", "{user} finds {JOB} among the schedules");
        let runs = job["runs"].as_array().into_iter().flatten().chain([job]);
        for id in runs.filter_map(|run| run["execution"].as_str()) {
            let status = sim.get(user, &format!("/executions/{id}"))?.status;
            require!(status != 403, "schedule-follows-runs", "{user} finds {id} in the list, but may not view it");
        }
    }
    Ok(())
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    let Some(rule) = world.scenario.rule.as_ref().filter(|rule| rule.jobs) else { return Ok(()) };
    let may_be_refused =
        world.setups().any(|setup| world.refusals(setup, &rule.action, JOB_HOST, None, None).next().is_some());
    let (runs, ticks) = (count_runs(world), world.job_ticks);
    require!(may_be_refused || runs == ticks, "no-tick-lost", "the job ran {runs} times for {ticks} ticks");
    read_lists(sim)
}
