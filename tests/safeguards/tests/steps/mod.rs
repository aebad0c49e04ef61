//! Carries out steps through the REST API, and tells the model which requests were accepted.

mod content;
mod control;
mod events;
mod jobs;
mod progress;
mod start;
mod storage;

use std::time::Duration;

use anyhow::Result;

pub use self::content::set_up;
use crate::scenario::Step;
use crate::simulation::Simulation;
pub use progress::wind_down;

/// Above this number of executions, steps start no more work, which keeps scenarios quick.
const MAX_EXECUTIONS: usize = 50;

/// Takes a step, and lets the node come to rest. Like the functions that it calls, it returns `false` if the step found
/// nothing to act on.
pub fn take(sim: &mut Simulation, step: &Step) -> Result<bool> {
    if sim.world.is_racing && !step.can_race() {
        sim.settle()?;
    }
    let is_full = sim.world.executions.len() > MAX_EXECUTIONS;
    let has_acted = match *step {
        Step::Run { .. } | Step::Rerun { .. } | Step::RunJob { .. } | Step::Notify(_) | Step::Bulk { .. }
            if is_full =>
        {
            false
        }
        Step::Run { user, ref action, host, way } => start::run(sim, user, action, host, way)?,
        Step::Rerun { user, pick } => start::rerun(sim, user, pick)?,
        Step::RerunTask { user, pick, only_failed, edit, also } => {
            start::rerun_task(sim, user, pick, only_failed, edit, also)?
        }
        Step::RerunInvalid { pick } => start::rerun_invalid(sim, pick)?,
        Step::Control { user, pick, change } => control::one(sim, user, pick, change)?,
        Step::Bulk { user, change } => control::bulk(sim, user, change)?,
        Step::CancelPack(pack) => control::cancel_pack(sim, pack)?,
        Step::Decide { user, pick, reject } => progress::decide(sim, user, pick, reject)?,
        Step::Finish { pick, fail } => progress::finish(sim, pick, fail)?,
        Step::SetStatus { user, pick, fail } => control::set_status(sim, user, pick, fail)?,
        Step::OverrideWindow { user, pick } => control::override_window(sim, user, pick)?,
        Step::Signal { user } => progress::signal(sim, user)?,
        Step::CallBack { pick } => progress::call_back(sim, pick)?,
        Step::Drain => progress::drain(sim)?,
        Step::Notify(ref alerts) => events::notify(sim, alerts)?,
        Step::Mute { user, host, seconds } => events::mute(sim, user, host, seconds)?,
        Step::Unmute { user } => events::unmute(sim, user)?,
        Step::RunJob { user, muted, re_emit } => jobs::run(sim, user, muted, re_emit)?,
        Step::Save { user, ref action } => content::save(sim, user, action)?,
        Step::Redefine => content::redefine(sim)?,
        Step::Block { ref action } => content::block(sim, action)?,
        Step::Configure => content::declare_password(sim, true)?,
        Step::RollBack => content::declare_password(sim, false)?,
        Step::Flip(ref switch) => content::flip(sim, switch)?,
        Step::Update { part, pack } => content::update(sim, pack, part)?,
        Step::Purge { pick } => storage::purge(sim, pick)?,
        Step::LoseState => storage::lose_state(sim)?,
        Step::StateOutage => storage::state_outage(sim)?,
        Step::Downtime => storage::downtime(sim)?,
        Step::Wait(seconds) => sim.pass(Duration::from_secs(seconds)).map(|()| true)?,
        Step::Restart => sim.node.restart().map(|()| true)?,
        Step::Race { turns } => {
            sim.race_turns = Some(turns);
            return Ok(true);
        }
        Step::Crash { after_writes } => {
            sim.crash_after = Some(after_writes);
            return Ok(true);
        }
    };
    if has_acted {
        match sim.race_turns.take_if(|_| step.can_race()) {
            Some(turns) => sim.race(turns)?,
            None => sim.settle()?,
        }
    }
    Ok(has_acted)
}

fn host_name(host: usize) -> String {
    format!("web{host}")
}
