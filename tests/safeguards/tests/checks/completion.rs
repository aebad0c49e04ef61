//! No accepted event is lost, nothing is canceled without a reason, and everything completes.

use std::time::Duration;

use anyhow::Result;
use model::Status;

use super::require;
use crate::scenario::{Rule, Throttle, WhileRunning};
use crate::simulation::Simulation;
use crate::world::{FiringAlert, Work, World};

pub fn on_completion(world: &World, work: &Work) -> Result<()> {
    require!(
        work.status != Status::Timeout || !has_succeeded_in_time(world, work),
        "success-in-time",
        "{work} timed out after its tasks had succeeded"
    );
    if work.parent.is_none() && work.status == Status::Canceled && !repeats_cleanup_of_canceled(world, work) {
        let mut tree = world.all().filter(|other| world.is_within(other, work));
        require!(tree.any(|other| may_be_canceled(world, other)), "canceled-for-a-reason", "nobody canceled {work}");
    }
    Ok(())
}

/// A re-run from a cleanup task keeps the status of the main tasks, which an earlier run has decided.
fn repeats_cleanup_of_canceled(world: &World, work: &Work) -> bool {
    let mut tree = world.all().filter(|other| world.is_within(other, work) && other.continues().is_some());
    tree.any(|rerun| {
        let mut tasks = world.all().filter(|task| task.parent == Some(rerun.id) && world.task_of(task).is_some());
        let mut earlier =
            world.all().filter(|run| run.index < rerun.index && world.first_run(run) == world.first_run(rerun));
        tasks.all(|task| world.cleanup_of(task).is_some()) && earlier.any(|run| run.status == Status::Canceled)
    })
}

fn may_be_canceled(world: &World, work: &Work) -> bool {
    may_be_withdrawn(world, work)
        || world.may_be_canceled_by_policy(work)
        || (!work.has_started && world.may_be_refused(work))
}

/// Returns `true` if a user or the rule may have canceled the execution.
fn may_be_withdrawn(world: &World, work: &Work) -> bool {
    let replaces = world.scenario.rule.as_ref().is_some_and(|rule| rule.while_running == Some(WhileRunning::Replace));
    work.is_canceled
        || work.may_be_canceled
        || world.alert_of(work).is_some_and(|alert| alert.is_resolved || (replaces && !is_last(world, alert)))
}

/// Returns `true` if only a policy can have canceled this workflow, and an action in it had taken effect.
pub fn was_halted_by_policy(world: &World, work: &Work) -> bool {
    work.parent.is_none()
        && !repeats_cleanup_of_canceled(world, work)
        && !world.downwards(work).any(|other| may_be_withdrawn(world, other))
        && world.downwards(work).any(|other| other.times_run > 0 && !world.is_in_cleanup(other))
}

/// Returns `true` if each main task of a workflow had succeeded well before its timeout.
fn has_succeeded_in_time(world: &World, work: &Work) -> bool {
    let Some(workflow) = world.scenario.workflows.get(&work.action) else { return false };
    let Some(timeout) = workflow.timeout else { return false };
    let deadline = work.requested_at().saturating_add(Duration::from_secs(timeout));
    let mut tasks = workflow.tasks.iter().filter(|(_, task)| task.cleanup.is_none());
    !world.downwards(world.root(work)).any(|other| other.may_be_paused)
        && tasks.all(|(name, task)| {
            let runs = world.children(work).filter(|run| run.task_name() == Some(name));
            let in_time = runs.filter(|run| run.status == Status::Succeeded && run.end_timestamp < Some(deadline));
            !task.retried && in_time.count() == task.items.unwrap_or(1)
        })
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    let stuck = world.all().filter(|work| work.is_unfinished()).map(|work| format!("{work} is {}", work.status));
    let stuck: Vec<String> = stuck.collect();
    require!(stuck.is_empty(), "everything-completes", "{}", stuck.join(", "));
    let Some(rule) = &world.scenario.rule else { return Ok(()) };
    for alert in world.alerts.iter().filter(|alert| must_fire(world, rule, alert)) {
        let has_fired = world.all().any(|work| work.is_firing() && work.target == alert.target);
        require!(has_fired, "no-event-lost", "nothing ran for the alert {} of {}", alert.target, alert.host);
    }
    Ok(())
}

/// Returns `true` if nothing in the rule can have suppressed the alert, whatever the timing.
fn must_fire(world: &World, rule: &Rule, alert: &FiringAlert) -> bool {
    let is_first = same_host(world, alert).all(|other| other.is_resolved || other.target >= alert.target);
    let first_wins = rule.throttle == Some(Throttle::OnceWithin) || rule.while_running == Some(WhileRunning::Skip);
    let last_wins = rule.throttle == Some(Throttle::OnceAfter) || rule.while_running == Some(WhileRunning::Replace);
    let may_be_refused =
        world.setups().any(|setup| world.refusals(setup, &rule.action, &alert.host, None, None).next().is_some());
    !may_be_refused
        && !alert.was_muted
        && !alert.is_resolved
        && (is_first || !first_wins)
        && (is_last(world, alert) || !last_wins)
}

fn is_last(world: &World, alert: &FiringAlert) -> bool {
    same_host(world, alert).all(|other| other.target <= alert.target)
}

/// Targets are numbered in the order of arrival.
fn same_host<'a>(world: &'a World, alert: &'a FiringAlert) -> impl Iterator<Item = &'a FiringAlert> {
    world.alerts.iter().filter(|other| other.host == alert.host)
}
