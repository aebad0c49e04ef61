//! No failure and no half-done change is silent, and a team hears of the failures of its own actions.

use anyhow::Result;
use model::Status;

use super::{cleanup, completion, require};
use crate::scenario::{Pack, Switch, User};
use crate::simulation::Simulation;

pub fn at_end(sim: &Simulation) -> Result<()> {
    let (world, journal) = (&sim.world, &sim.node.journal);
    for work in world.all().filter(|work| work.pack().is_some() && work.has_started && !work.may_be_purged) {
        let has_unclean_item = cleanup::failed_item_cleanup(world, work).is_some() && !world.may_be_forced(work);
        let is_half_done =
            work.status == Status::Canceled && (completion::was_halted_by_policy(world, work) || has_unclean_item);
        let is_retried = world.all().any(|other| other.retried() == Some(work.liveaction_id));
        if !(work.status.is_failed() || is_half_done) || is_retried {
            continue;
        }
        if work.parent.is_none() {
            require!(
                journal.has_alarm(User::System, work.id),
                "failure-alerts",
                "{work} is {} without an alert",
                work.status
            );
        }
        let has_rule = world.scenario.teams
            && !world.has_lost_team(work, Pack::Db)
            && world.setups_of(work).all(|setup| !setup.has(&Switch::Removed(Pack::Db)));
        if has_rule && world.run_of_db(work).is_some_and(|run| run.id == work.id) {
            require!(
                journal.has_alarm(User::DbTeam, work.id),
                "owner-alerted",
                "db wasn't told that {work} is {}",
                work.status
            );
        }
    }
    Ok(())
}
