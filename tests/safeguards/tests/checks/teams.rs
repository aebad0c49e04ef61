//! A team's work acts as that team and stays its own, whoever calls it, and the other team learns nothing of it.

use anyhow::{Result, ensure};
use model::Status;
use serde_json::json;

use super::require;
use crate::node::Answer;
use crate::scenario::{PRIVATE_SETTING, Pack, RESTORE, User};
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
    let principal = work.input.as_ref().map(|input| input.principal);
    let is_team = matches!(principal, Some(User::OpsTeam | User::DbTeam));
    let is_expected = match work.pack().filter(|pack| world.has_team(*pack)) {
        Some(pack) => principal == Some(pack.team()),
        // The deletion of a team never gives its workflows the rights of their requesters.
        None if matches!(world.caller_of(work), Some(User::OpsTeam | User::DbTeam)) => is_team,
        None => principal == Some(work.requester) || (is_team && world.scenario.teams && world.is_in_cleanup(work)),
    };
    require!(is_expected, "acts-as-team", "{work} has the rights of {principal:?}");
    Ok(())
}

/// Checks that a caller's timeout or force doesn't kill an action inside another team's workflow.
pub fn on_completion(world: &World, work: &Work) -> Result<()> {
    let Some(restore) = world.parent(work).filter(|parent| world.scenario.teams && parent.action == RESTORE) else {
        return Ok(());
    };
    let workflow = &world.scenario.workflows[RESTORE];
    let has_own_timeout = workflow.timeout.is_some()
        || workflow.short_cleanup
        || world.task_of(work).is_some_and(|task| task.timeout.is_some());
    let is_stopped = work.is_canceled || work.may_be_canceled || world.may_be_forced(work) || restore.is_lost;
    let is_killed = work.times_run > 0 && work.status == Status::Canceled && !world.has_lost_team(work, Pack::Db);
    require!(!is_killed || has_own_timeout || is_stopped, "caller-cannot-kill", "{work} was killed from outside");
    Ok(())
}

pub fn on_response(world: &World, user: User, path: &str, answer: &Answer) -> Result<()> {
    let is_caller = world.scenario.teams
        && !world.setups().any(|setup| setup.excludes(User::DbTeam))
        && user.pack() == Some(Pack::Ops);
    require!(
        !is_caller || !answer.text.contains(PRIVATE_SETTING),
        "settings-stay-in-team",
        "{user} reads a setting of db in {path}"
    );
    Ok(())
}

fn has_member_of_db(world: &World) -> bool {
    world.scenario.teams && !world.setup().excludes(User::Outsider)
}

/// Reads the completed runs of `db` as their owner, and as their caller.
pub fn after_step(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    let is_run = |work: &&Work| {
        world.run_of_db(work).is_some_and(|run| run.id == work.id) && !world.has_lost_team(work, Pack::Db)
    };
    for run in
        world.all().filter(|work| has_member_of_db(world) && work.is_unread && !work.is_unfinished()).filter(is_run)
    {
        let path = format!("/executions/{}", run.id);
        let listed = sim.get(User::Outsider, &format!("/executions?id={}&include_attributes=id", run.id))?;
        require!(listed.text.contains(&run.id.to_string()), "owner-sees", "the list of db lacks {run}");
        if world.scenario.files {
            require!(
                sim.get(User::Outsider, &format!("{path}/files"))?.is_accepted(),
                "owner-sees",
                "db can't list the files of {run}"
            );
        }
        if run.action_is_workflow {
            sim.get(User::Author, &format!("{path}/test"))?;
            sim.get(User::Author, &format!("{path}/workflow"))?;
            let body = json!({"execution": run.id, "expressions": ["<% ctx(private) %>", "<% config() %>"]});
            sim.call(User::Author, "POST", "/expressions/evaluate", &body)?;
        }
    }
    Ok(())
}

pub fn at_end(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    for path in LISTS.into_iter().filter(|_| has_member_of_db(world)) {
        let answer = sim.get(User::Outsider, path)?;
        ensure!(answer.is_accepted(), "a member of db can't read {path}: {}", answer.text);
        let text = answer.text.replace(' ', "");
        for work in
            world.all().filter(|work| world.root(work).pack() == Some(Pack::Ops) && world.run_of_db(work).is_none())
        {
            // The context of a run of db names the workflows that have called it.
            let is_caller = world.downwards(work).any(|below| below.pack() == Some(Pack::Db));
            let fields: &[&str] = if is_caller { &["id", "object_id"] } else { &["id", "execution_id", "object_id"] };
            let is_listed = fields.iter().any(|field| text.contains(&format!("\"{field}\":\"{}\"", work.id)));
            require!(!is_listed, "lists-stay-in-team", "a member of db finds {work} in {path}");
        }
    }
    Ok(())
}
