//! Measurements of clusters with real servers, in network namespaces of this machine (needs root).

mod executions;
mod failover;
mod packs;
mod rolling;
mod scale;
mod sensors;
mod ticks;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use e2e::Api;
use jepsen::test_cluster::{TestCluster, TestClusterOptions};

use crate::load::number;

/// Measurements that `cluster` runs by default.
pub const ALL: [&str; 12] = [
    "latency",
    "backlog",
    "fairness",
    "workflows",
    "workflow-cost",
    "packs",
    "failover",
    "ticks",
    "sensors",
    "rolling",
    "purge",
    "scale",
];

pub async fn run(bin_dirs: &[PathBuf], names: &[String]) -> Result<()> {
    let bin_dir = bin_dirs[0].as_path();
    let names: Vec<&str> = if names.is_empty() { ALL.to_vec() } else { names.iter().map(String::as_str).collect() };
    for name in names {
        match name {
            "latency" => executions::latency(&mut lab(bin_dir, 3, &[]).await?).await?,
            "backlog" => executions::backlog(bin_dir).await?,
            "fairness" => {
                let lab = lab(bin_dir, 1, &[("bus", "fair_queues = true")]).await?;
                let packs: Vec<_> = lab.nodes.iter().map(|node| node.dir.join("data/packs")).collect();
                crate::measure::fairness::run(&admins(&lab).await, &packs).await?;
            }
            "workflows" => executions::workflows(bin_dir).await?,
            "workflow-cost" => executions::workflow_cost(bin_dirs).await?,
            "purge" => {
                let packs = tempfile::tempdir()?;
                crate::packs::write_flows(packs.path())?;
                let config = format!("packs_dirs = [\"{}\"]", packs.path().display());
                let lab = lab(bin_dir, 1, &[("content", &config)]).await?;
                crate::measure::purge::run(&admins(&lab).await).await?;
            }
            "packs" => packs::run(&mut lab(bin_dir, 1, &[]).await?).await?,
            "failover" => failover::run(&mut lab(bin_dir, 1, &[]).await?).await?,
            "ticks" => ticks::run(&mut lab(bin_dir, 1, &[]).await?).await?,
            "sensors" => sensors::run(&mut lab(bin_dir, 1, &[]).await?).await?,
            "rolling" => rolling::run(&mut lab(bin_dir, 1, &[("node", "stop_delay = \"1s\"")]).await?).await?,
            "scale" => scale::run(bin_dir).await?,
            other => bail!("unknown measurement {other}: known are {}", ALL.join(", ")),
        }
    }
    Ok(())
}

async fn lab(bin_dir: &Path, mongo_members: usize, config: &[(&'static str, &str)]) -> Result<TestCluster> {
    let mut config: Vec<(&'static str, String)> =
        config.iter().map(|(section, line)| (*section, (*line).to_owned())).collect();
    config.push(("log", "level = \"warn\"".to_owned()));
    let options = TestClusterOptions {
        mongo_members,
        config,
        bin_dir: Some(bin_dir.to_owned()),
        ..TestClusterOptions::default()
    };
    TestCluster::start(options).await?.context("a laboratory can't be made here")
}

async fn admins(lab: &TestCluster) -> Vec<Api> {
    let mut clients = Vec::new();
    for index in 0..lab.nodes.len() {
        clients.push(lab.admin(index).await);
    }
    clients
}

/// Calls `look` every five milliseconds until it returns a value.
async fn until<T>(what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> Result<T> {
    let end = Instant::now() + Duration::from_secs(60);
    loop {
        if let Some(found) = look().await {
            return Ok(found);
        }
        if Instant::now() > end {
            bail!("never: {what}");
        }
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}
