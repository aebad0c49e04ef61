//! No accepted event is lost, nothing is canceled without a reason, and everything completes.

use anyhow::Result;
use model::Status;

use super::require;
use crate::scenario::{Effect, Rule, Throttle, WhileRunning};
use crate::simulation::Simulation;
use crate::world::{FiringAlert, Work, World};

pub fn on_completion(world: &World, work: &Work) -> Result<()> {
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
    let scenario = world.scenario;
    let replaces = scenario.rule.as_ref().is_some_and(|rule| rule.while_running == Some(WhileRunning::Replace));
    let mut policies = scenario.policies.iter().filter(|policy| policy.action == work.action);
    work.is_canceled
        || work.may_be_canceled
        || (!work.has_started
            && policies.any(|policy| matches!(policy.effect, Effect::CancelAbove(_) | Effect::CancelInMinute(_))))
        || world.alert_of(work).is_some_and(|alert| alert.is_resolved || (replaces && !is_last(world, alert)))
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
    !alert.was_muted && !alert.is_resolved && (is_first || !first_wins) && (is_last(world, alert) || !last_wins)
}

fn is_last(world: &World, alert: &FiringAlert) -> bool {
    same_host(world, alert).all(|other| other.target <= alert.target)
}

/// Targets are numbered in the order of arrival.
fn same_host<'a>(world: &'a World, alert: &'a FiringAlert) -> impl Iterator<Item = &'a FiringAlert> {
    world.alerts.iter().filter(|other| other.host == alert.host)
}
