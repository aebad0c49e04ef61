//! CPU time of a search through a long history, compared with a scan of the same documents in SQL.

use anyhow::{Context, Result, ensure};
use model::resource::to_object;
use model::{Execution, ResultValue, Status};
use serde_json::{Value, json};

use super::Bench;
use super::history::store_executions;
use super::many_rules::report;

/// A debug build only shows that the measurement works.
const EXECUTIONS: usize = if cfg!(debug_assertions) { 20_000 } else { 200_000 };
/// One of so many executions has failed.
const FAILURE_INTERVAL: usize = 50;
const SCANS: u32 = 5;
const MAX_RATIO: f64 = 3.0;

pub async fn run(bench: &Bench) -> Result<()> {
    let (store, ids) = store_executions(bench, EXECUTIONS, vary).await?;
    store.close().await;
    let baseline = scan_millis(bench)?;
    let (server, mut client) = bench.start().await?;
    for (name, text) in [("contains", "needle"), ("filter", "parameters.host:needle")] {
        let (before, mut after, mut found) = (server.cpu_time(), String::new(), Vec::<Value>::new());
        loop {
            let (rows, next) = client.page(&format!("/api/v1/executions?view=row&{name}={text}{after}")).await?;
            found.extend(rows.iter().map(|row| row["id"].clone()));
            let Some(next) = next else { break };
            after = format!("&after={next}");
        }
        ensure!(found == [json!(ids.last())], "{name} found {found:?} instead of the oldest execution");
        report(&format!("{name} in {EXECUTIONS} executions"), server.cpu_millis_each(before, 1), baseline, MAX_RATIO);
    }
    Ok(())
}

fn vary(number: usize, copy: &mut Execution) {
    let host = if number + 1 == EXECUTIONS { "needle".to_owned() } else { format!("web{number}") };
    copy.parameters = to_object(&json!({"host": host, "cmd": "systemctl restart nginx"})).into();
    copy.postrun_pending = false;
    if number.is_multiple_of(FAILURE_INTERVAL) {
        copy.status = Status::Failed;
        copy.result = Some(ResultValue::Inline(json!({"stderr": "Job for nginx.service failed.", "return_code": 1})));
    }
}

fn scan_millis(bench: &Bench) -> Result<f64> {
    let database = rusqlite::Connection::open(bench.data.path().join("squall.db"))?;
    let before = thread_cpu_millis()?;
    for _ in 0..SCANS {
        let count: i64 =
            database.query_row("SELECT count(*) FROM executions WHERE body LIKE '%needle%'", [], |row| row.get(0))?;
        ensure!(count == 1, "the scan found {count} executions");
    }
    Ok((thread_cpu_millis()? - before) / f64::from(SCANS))
}

fn thread_cpu_millis() -> Result<f64> {
    let statistics = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    let nanos: f64 = statistics.split(' ').next().context("no CPU time in schedstat")?.parse()?;
    Ok(nanos / 1e6)
}
