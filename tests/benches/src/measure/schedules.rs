//! The list of 1,000 schedules with a short and a long history. `SQUALL_BENCH_EXECUTIONS` sets the length of the long one.

use std::ops::Range;
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use http::Method;
use model::{Collection, Execution, Resource, RuleEnforcement};
use rusqlite::Connection;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use super::{Bench, CLIENTS};
use crate::client::Client;
use crate::stats::Samples;

const SCHEDULES: usize = 1_000;
/// Number of runs that the list shows for each schedule.
const RUNS: usize = 20;
const EXECUTIONS: usize = 1_000_000;
const WARM_UP: usize = 2;
const REPEATS: usize = 11;
const PATH: &str = "/api/v1/schedules";
const FIRST_RUNS_TIMEOUT: Duration = Duration::from_secs(300);

pub async fn run(bench: &Bench) -> Result<()> {
    let count = std::env::var("SQUALL_BENCH_EXECUTIONS").map_or(Ok(EXECUTIONS), |text| text.parse())?;
    let database = bench.data.path().join("squall.db");
    run_each_once(bench).await?;
    add_history(&database, 1..RUNS)?;
    let mut short = measure(bench).await?;
    let stored = add_history(&database, RUNS..count / SCHEDULES)?;
    let mut long = measure(bench).await?;
    let ratio = long.percentile(50.0).div_duration_f64(short.percentile(50.0));
    println!(
        "list of {SCHEDULES} schedules: with {} executions {}; with {stored} executions {}; {ratio:.2} times as long \
         (target: at most 2)",
        SCHEDULES * RUNS,
        short.summary(),
        long.summary()
    );
    Ok(())
}

/// Creates daily jobs, each with a timer of its own that isn't due for two hours, and runs them.
async fn run_each_once(bench: &Bench) -> Result<()> {
    let (_server, client) = bench.start().await?;
    let first_minute = usize::try_from(std::time::UNIX_EPOCH.elapsed()?.as_secs() / 60 + 120)?;
    let mut creators = JoinSet::new();
    for first in 0..CLIENTS {
        let mut client = Client::connect(&client.access).await?;
        creators.spawn(async move {
            for number in (first..SCHEDULES).step_by(CLIENTS) {
                let minute = first_minute + number;
                let parameters = json!({"hour": minute / 60 % 24, "minute": minute % 60, "timezone": "UTC"});
                let rule = json!({
                    "pack": "bench", "name": format!("job{number}"), "enabled": true, "action": {"ref": "core.noop"},
                    "trigger": {"type": "core.st2.CronTimer", "parameters": parameters},
                });
                client.post("/api/v1/rules", &rule).await?;
            }
            for number in (first..SCHEDULES).step_by(CLIENTS) {
                client.post(&format!("{PATH}/bench.job{number}/run"), &json!({})).await?;
            }
            anyhow::Ok(client)
        });
    }
    // The first connection has been idle for too long.
    let mut client = creators.join_all().await.into_iter().collect::<Result<Vec<_>>>()?.pop().context("a client")?;
    let deadline = Instant::now() + FIRST_RUNS_TIMEOUT;
    while !list(&mut client).await?.0.iter().all(|job| job["state"] == "ok") {
        ensure!(Instant::now() < deadline, "some jobs haven't succeeded");
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    Ok(())
}

async fn list(client: &mut Client) -> Result<(Vec<Value>, Duration)> {
    let begin = Instant::now();
    let body = client.call(Method::GET, PATH, "").await?;
    let took = begin.elapsed();
    Ok((serde_json::from_slice(&body)?, took))
}

async fn measure(bench: &Bench) -> Result<Samples> {
    let (_server, mut client) = bench.start().await?;
    Samples::measure(WARM_UP, REPEATS, async |_| {
        let (jobs, took) = list(&mut client).await?;
        let is_full = |job: &Value| job["runs"].as_array().is_some_and(|runs| runs.len() == RUNS);
        ensure!(jobs.len() == SCHEDULES && jobs.iter().all(is_full), "the list isn't full");
        Ok(took)
    })
    .await
}

/// Copies each job's execution and enforcement to that many minutes earlier, and fills its record. Returns the number of
/// executions.
fn add_history(database: &Path, minutes: Range<usize>) -> Result<i64> {
    let connection = Connection::open(database)?;
    connection.execute_batch("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -1000000")?;
    for collection in [Execution::COLLECTION, RuleEnforcement::COLLECTION] {
        let statement = copy_statement(collection);
        connection.execute_batch("BEGIN")?;
        for minute in minutes.clone() {
            connection.execute(&statement, [i64::try_from(minute)?])?;
        }
        connection.execute_batch("COMMIT")?;
    }
    let ticks = ["body -> '$.ticks[0]'"; RUNS].join(", ");
    let records = model::ScheduleRecord::COLLECTION.name;
    connection.execute(&format!("UPDATE {records} SET body = json_set(body, '$.ticks', json_array({ticks}))"), [])?;
    Ok(connection.query_row("SELECT count(*) FROM executions", [], |row| row.get(0))?)
}

/// Returns the statement that copies the original rows to `?1` minutes earlier. Only ids and keys change, not the bodies.
fn copy_statement(Collection { name, fields, .. }: &Collection) -> String {
    let new_id = |old: &str| format!("printf('%08x', ?1) || substr({old}, 9)");
    let columns = Vec::from_iter(fields.iter().map(|(field, _)| format!("k_{field}")));
    let values = Vec::from_iter(columns.iter().map(|column| match column.as_str() {
        "k_liveaction" | "k_execution" | "k_trigger_instance" | "k_trace" => new_id(column),
        "k_start_timestamp" | "k_end_timestamp" | "k_enforced_at" => format!("{column} - ?1 * 60000000"),
        "k_postrun" | "k_check_at" => "NULL".to_owned(),
        _ => column.clone(),
    }));
    format!(
        "INSERT INTO {name} (id, rev, body, {}) SELECT unhex({}), rev, body, {} FROM {name} ORDER BY rowid LIMIT {SCHEDULES}",
        columns.join(", "),
        new_id("hex(id)"),
        values.join(", ")
    )
}
