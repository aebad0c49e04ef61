//! The table of a run agrees with what has really run.

use anyhow::Result;
use model::{Id, Status};
use serde_json::Value;

use super::require;
use crate::scenario::{Cleanup, SECRET_STEP, User};
use crate::simulation::Simulation;
use crate::world::{Work, World};

fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Reads the tables of the runs that have changed.
pub fn after_step(sim: &Simulation) -> Result<()> {
    let world = &sim.world;
    let runs = world.all().filter(|run| run.parent.is_none() && run.action_is_workflow);
    for run in runs.filter(|run| world.downwards(run).any(|work| work.is_unread)) {
        let answer = sim.get(User::Observer, &format!("/executions/{}/table", run.id))?;
        let lineage = std::iter::successors(Some(run), |run| world.find(run.continues()?));
        let works = Vec::from_iter(lineage.flat_map(|run| world.downwards(run)));
        // While work goes on, the model may be behind the node.
        if works.iter().all(|work| !work.is_unfinished() && !work.may_be_purged && !work.is_lost) {
            require!(answer.is_accepted(), "table-is-true", "{run} has no table: {}", answer.text);
            check(world, run, &works, &serde_json::from_str(&answer.text)?)?;
        }
    }
    Ok(())
}

/// Returns the names of the tasks that lead to an execution, as in a column's path.
fn path(world: &World, work: &Work) -> String {
    let mut names =
        Vec::from_iter(world.upwards(work).filter(|work| work.parent.is_some()).filter_map(Work::task_name));
    names.reverse();
    names.join(".")
}

/// Returns the item of the outermost loop around an execution. The generated items are their own numbers.
fn item(world: &World, work: &Work) -> Option<u64> {
    world.upwards(work).filter(|work| work.parent.is_some()).filter_map(|work| work.task()?.1).last()
}

fn check(world: &World, run: &Work, works: &[&Work], table: &Value) -> Result<()> {
    let rows = Vec::from_iter(each(&table["rows"]));
    let counted =
        table["counts"].as_object().into_iter().flatten().filter_map(|(_, count)| count.as_u64()).sum::<u64>();
    require!(counted == rows.len() as u64, "table-is-true", "{run} miscounts its rows: {table}");
    // The model doesn't follow secret scripts.
    let is_secret = |column: &Value| column["name"] == SECRET_STEP;
    for (at, column) in each(&table["columns"]).enumerate().filter(|(_, column)| !is_secret(column)) {
        for cell in rows.iter().map(|row| &row["cells"][at]).chain([&column["once"]]) {
            let id = cell["execution"].as_str().and_then(|id| id.parse::<Id>().ok());
            let shown = works.iter().find(|work| Some(work.id) == id);
            let is_true = match cell["state"].as_str() {
                Some("succeeded") => {
                    shown.is_some_and(|work| work.status == Status::Succeeded && column["path"] == path(world, work))
                }
                Some("running" | "waiting") => false,
                Some("failed" | "unknown") => cell["cause"].is_string(),
                _ => id.is_none() || shown.is_some_and(|work| work.input.is_none()),
            };
            require!(is_true, "table-is-true", "{run} shows {cell} for {}", column["path"]);
        }
    }
    for row in rows {
        let Some(number) = row["name"].as_str().and_then(|name| name.parse::<u64>().ok()) else { continue };
        // Mistral's items have rows of their own.
        let is_own =
            |work: &&Work| item(world, work) == Some(number) && world.upwards(work).all(|above| !above.is_mistral());
        let ran = Vec::from_iter(works.iter().copied().filter(is_own).filter(|work| work.input.is_some()));
        check_row(world, run, row, &ran)?;
    }
    Ok(())
}

/// `ran` has the actions that have taken effect for the row's item.
fn check_row(world: &World, run: &Work, row: &Value, ran: &[&Work]) -> Result<()> {
    if row["state"] == "not_started" || row["state"] == "skipped" {
        require!(ran.is_empty(), "table-is-true", "{run} shows {row}, but {} has run", ran[0]);
    }
    if row["state"] != "succeeded" {
        return Ok(());
    }
    let is_rollback = |work: &Work| world.upwards(work).any(|it| world.cleanup_of(it) == Some(Cleanup::OnFailure));
    for work in ran {
        let is_repeated = ran.iter().any(|later| later.index > work.index && !world.is_in_cleanup(later));
        let is_sound = work.status == Status::Succeeded && !is_rollback(work);
        require!(is_sound || is_repeated, "table-is-true", "{run} shows {row}, although {work} is {}", work.status);
    }
    Ok(())
}
