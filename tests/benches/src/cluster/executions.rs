//! Executions in a cluster: latency, rate, and the rate with a long queue.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::Api;
use jepsen::test_cluster::TestCluster;
use serde_json::{Value, json};

use super::scale::counters::total_cpu_millis;
use super::{admins, lab, number};
use crate::client::Client;
use crate::cost::{Cost, Order, WORKLOADS, Workload, compare};
use crate::load::{one, request_for, succeeded, throughput, wait_for};
use crate::stats::Samples;

/// Number of connections: for each of the three nodes as many as a single node gets.
const CLIENTS: usize = 48;
/// Interval between checks of many executions.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

fn noop() -> Value {
    json!({"action": "core.noop"})
}

/// Measures one client at a time, using each node in turn, then many clients.
pub async fn latency(lab: &mut TestCluster) -> Result<()> {
    let nodes = admins(lab).await;
    let mut connections = Vec::new();
    for node in &nodes {
        connections.push(Client::connect(node).await?);
    }
    let each = async |run: usize| one(&mut connections[run % nodes.len()], &noop(), Duration::from_millis(1)).await;
    let mut samples = Samples::measure(60, number("SQUALL_BENCH_RUNS", 600), each).await?;
    println!("cluster, POST to terminal state, noop: {}", samples.summary());
    let time = Duration::from_secs(number("SQUALL_BENCH_SECONDS", 20) as u64);
    let done = throughput(&mut connections[0], &nodes, CLIENTS, &noop(), time).await?;
    println!("cluster, executions/s, noop: {:.0} ({done})", done.rate());
    Ok(())
}

/// Starts a cluster with the pack `flows`, which is in the returned directory.
async fn lab_with_flows(bin_dir: &Path) -> Result<(tempfile::TempDir, TestCluster)> {
    let packs = tempfile::tempdir()?;
    crate::packs::write_flows(packs.path())?;
    let config = format!("packs_dirs = [\"{}\"]", packs.path().display());
    let lab = lab(bin_dir, 1, &[("content", &config)]).await?;
    let mut client = Client::connect(&admins(&lab).await[0]).await?;
    client.post("/api/v1/packs/register", &json!({"packs": ["flows"], "types": ["actions"]})).await?;
    Ok((packs, lab))
}

/// Measures the CPU time that the nodes, their actions and their servers need. Each build has a cluster of its own.
pub async fn workflow_cost(bin_dirs: &[PathBuf]) -> Result<()> {
    let mut clusters = Vec::new();
    for bin_dir in bin_dirs {
        let (packs, lab) = lab_with_flows(bin_dir).await?;
        clusters.push((admins(&lab).await, lab, packs));
    }
    for workload in WORKLOADS {
        // A cluster on one machine takes several times as long as a single node.
        let workload = Workload { count: workload.count / 4, ..workload };
        let round = async |build: usize| {
            let (nodes, lab, _) = &clusters[build];
            Cost::measure(nodes, workload, || total_cpu_millis(lab)).await
        };
        compare(bin_dirs, Order::InTurns, round).await?;
    }
    Ok(())
}

/// Measures many concurrent workflows of ten tasks.
pub async fn workflows(bin_dir: &Path) -> Result<()> {
    let (_packs, lab) = lab_with_flows(bin_dir).await?;
    let mut client = Client::connect(&admins(&lab).await[0]).await?;
    print!("cluster: ");
    crate::measure::workflows::at_once(&mut client, number("SQUALL_BENCH_WORKFLOWS", 200) as u64).await
}

/// Queues executions while no node runs any, then adds runners. Measures the rate at which they complete, with a short
/// and with a long queue, while nothing else is requested.
pub async fn backlog(bin_dir: &Path) -> Result<()> {
    let queued = number("SQUALL_BENCH_QUEUED", 100_000) as u64;
    let roles = r#"roles = ["api", "scheduler", "timers", "raft"]"#;
    let mut lab = lab(bin_dir, 1, &[("node", roles)]).await?;
    let nodes = admins(&lab).await;
    let short = drain(&mut lab, &nodes, 4_000, None).await?;
    println!("rate with an emptying queue of 4,000: {short:.0} executions/s");
    let long = drain(&mut lab, &nodes, queued, Some(Duration::from_secs(30))).await?;
    println!("rate with {queued} queued: {long:.0} executions/s, {:.0} % of the above", 100.0 * long / short);
    Ok(())
}

/// Requests `count` executions, adds a runner, and measures the rate for `time` or until all have completed.
async fn drain(lab: &mut TestCluster, nodes: &[Api], count: u64, time: Option<Duration>) -> Result<f64> {
    let before = succeeded(&mut Client::connect(&nodes[0]).await?, "core.noop").await?;
    let mut requested = 0;
    while requested < count {
        requested += request_for(nodes, CLIENTS, &noop(), Duration::from_secs(2)).await?;
    }
    let runner = lab.add_node(&["runner"]).await?;
    // The node closes idle connections, so this one is opened only now, and another one below.
    let mut client = Client::connect(&nodes[0]).await?;
    // The rate is steady once the first executions have completed.
    wait_for(&mut client, "core.noop", before + 500, POLL_INTERVAL).await?;
    let (begin, from) = (Instant::now(), succeeded(&mut client, "core.noop").await?);
    match time {
        Some(time) => tokio::time::sleep(time).await,
        None => wait_for(&mut client, "core.noop", before + requested, POLL_INTERVAL).await?,
    }
    let ended = succeeded(&mut Client::connect(&nodes[0]).await?, "core.noop").await? - from;
    let rate = ended as f64 / begin.elapsed().as_secs_f64();
    lab.stop(runner, Duration::from_secs(60)).await.context("the runner doesn't stop")?;
    Ok(rate)
}
