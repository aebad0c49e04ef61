//! Costs of a long history: reading its last page, the values that filters offer, and the memory for long lists.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use model::execution::TriggeredBy;
use model::{Execution, GarbageClock, Id};
use serde_json::json;
use store::{Batch, Condition, Order, Query, SqliteOptions, SqliteStore, Store, StoreExt};
use tokio::task::JoinSet;

use super::Bench;
use crate::client::Client;
use crate::load::one;
use crate::server::Server;
use crate::stats::Samples;

const EXECUTIONS: usize = 200_000;
/// Time between the starts of two stored executions.
const INTERVAL: Duration = Duration::from_millis(100);
const REPEATS: usize = 20;
/// Number of lists read at the same time, and of entries in each.
const LISTS: usize = 3;
const ENTRIES: usize = 50_000;
const MEMORY_INTERVAL: Duration = Duration::from_millis(5);
/// Time between the lists and the last measurement of memory.
const REST: Duration = Duration::from_secs(5);

/// Fills the store of a stopped node with copies of its own documents, then measures requests over HTTP.
pub async fn run(bench: &Bench) -> Result<()> {
    let by_rules = |number: usize, copy: &mut Execution| {
        copy.cause = number.is_multiple_of(2).then(|| cause(copy, number % 60).into());
    };
    let (store, _) = store_executions(bench, EXECUTIONS, by_rules).await?;
    store.close().await;

    let (server, mut client) = bench.start().await?;
    let last = format!("/api/v1/executions?limit=50&offset={}", EXECUTIONS - 50);
    repeated("last page of 200,000 executions", &mut client, &last).await?;
    repeated("values for filters of 200,000 executions", &mut client, "/api/v1/executions/views/filters").await?;
    let short = format!("/api/v1/executions?limit={ENTRIES}&include_attributes=id,status");
    lists("id and status", &server, &client, &short).await?;
    lists("all attributes", &server, &client, &format!("/api/v1/executions?limit={ENTRIES}")).await
}

async fn repeated(name: &str, client: &mut Client, path: &str) -> Result<()> {
    let mut samples = Samples::default();
    for _ in 0..REPEATS {
        // The history has changed, so no response comes from a cache.
        client.post("/api/v1/executions", &json!({"action": "core.noop"})).await?;
        let begin = Instant::now();
        client.drain(path).await?;
        samples.add(begin.elapsed());
    }
    println!("{name}: {}", samples.summary());
    Ok(())
}

/// Measures the node's resident memory before, during and after reading some long lists at the same time.
async fn lists(name: &str, server: &Server, client: &Client, path: &str) -> Result<()> {
    let before = server.resident_mb();
    let begin = Instant::now();
    let mut readers = JoinSet::new();
    for _ in 0..LISTS {
        let mut client = Client::connect(&client.access).await?;
        let path = path.to_owned();
        readers.spawn(async move { client.drain(&path).await });
    }
    let (mut most, mut size) = (before, 0);
    while !readers.is_empty() {
        if let Ok(Some(read)) = tokio::time::timeout(MEMORY_INTERVAL, readers.join_next()).await {
            size = read??;
        }
        most = most.max(server.resident_mb());
    }
    let seconds = begin.elapsed().as_secs_f64();
    tokio::time::sleep(REST).await;
    let after = server.resident_mb();
    println!(
        "{LISTS} lists of {ENTRIES} executions at once, {name}: {size} bytes each in {seconds:.1} s; resident before \
         {before:.0} MB, at most {most:.0} MB, {} s later {after:.0} MB",
        REST.as_secs()
    );
    Ok(())
}

/// Runs an action on a node, stops the node and stores copies of the execution, as [`copy_executions`] does.
pub async fn store_executions(
    bench: &Bench,
    count: usize,
    change: impl Fn(usize, &mut Execution),
) -> Result<(SqliteStore, Vec<Id>)> {
    let (server, mut client) = bench.start().await?;
    one(&mut client, &json!({"action": "core.noop"}), Duration::ZERO).await?;
    drop((client, server));
    // The node was killed, and its lock ended with the process.
    copy_executions(bench.data.path(), count, change).await
}

/// Adds `count` executions to the data directory of a stopped node: copies of those that aren't tasks.
pub async fn fill(data: &Path, count: usize) -> Result<()> {
    // A node that starts has no work left with them.
    let (store, _) = copy_executions(data, count, |_, copy| copy.postrun_pending = false).await?;
    store.close().await;
    Ok(())
}

/// Stores copies of a stopped node's executions without a parent, of each in turn. Each copy is older than the one
/// before. `change` gets the number of each copy. Returns the open store, and the ids of the copies.
pub async fn copy_executions(
    data: &Path,
    count: usize,
    change: impl Fn(usize, &mut Execution),
) -> Result<(SqliteStore, Vec<Id>)> {
    let path = data.join("squall.db");
    let store = SqliteStore::open(SqliteOptions { durable: false, ..SqliteOptions::new(path) }).await?;
    let originals = Query::filter(Condition::Absent("parent")).order(Order::Asc("start_timestamp"));
    let originals = store.find_all::<Execution>(&originals).await?;
    let begin = originals.first().context("an execution")?.doc.start_timestamp;
    // A store is searched once for secrets in clear, shortly after its first start, and so before it has a long history.
    store.remove::<GarbageClock>(GarbageClock::singleton_id()).await?;
    store.insert(&GarbageClock { has_protected: true, ..GarbageClock::new(begin) }).await?;
    let mut ids = Vec::with_capacity(count);
    let mut batch = Batch::new();
    for (number, original) in originals.iter().cycle().take(count).enumerate() {
        let mut copy = original.doc.clone();
        copy.start_timestamp = begin.saturating_sub(INTERVAL * u32::try_from(number + 1)?);
        let shift = original.doc.start_timestamp.saturating_duration_since(copy.start_timestamp);
        copy.end_timestamp = copy.end_timestamp.map(|end| end.saturating_sub(shift));
        for entry in &mut copy.log {
            entry.timestamp = entry.timestamp.saturating_sub(shift);
        }
        (copy.id, copy.liveaction_id) = (Id::fresh(copy.start_timestamp), Id::fresh(copy.start_timestamp));
        change(number, &mut copy);
        ids.push(copy.id);
        #[expect(clippy::disallowed_methods, reason = "a copy of history")]
        batch.insert_admitted(&copy);
        if batch.writes.len() == 500 || number + 1 == count {
            store.commit(std::mem::take(&mut batch)).await?;
        }
    }
    Ok((store, ids))
}

/// Returns the data of an execution that one of 30 rules started.
fn cause(execution: &Execution, rule: usize) -> TriggeredBy {
    TriggeredBy {
        rule_ref: format!("bench.rule{rule}"),
        rule_name: format!("rule{rule}"),
        trigger_name: format!("trigger{rule}"),
        trigger_type_name: format!("type{rule}"),
        trigger_instance_id: execution.id,
        // Any snapshot will do.
        rule: execution.action_snapshot,
        trigger: execution.action_snapshot,
        trigger_type: execution.action_snapshot,
        trigger_instance: json!({"id": execution.id, "payload": {}}).into(),
        upstream_rules: Vec::new(),
        repeats: 0,
        rule_key: None,
    }
}
