//! A cluster of many nodes that stays up on a few busy cores.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use jepsen::test_cluster::{TestCluster, TestClusterOptions};

/// Number of nodes that bootstrap the group.
pub const FOUNDERS: usize = 3;
/// The nodes' addresses are in one /24 network.
pub const MAX_NODES: usize = 240;
/// Time for which requests are repeated. On busy cores, nodes answer 503 while their checks of the store take too long.
pub const RETRY_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout of a node's start or stop.
const NODE_TIMEOUT: Duration = Duration::from_secs(300);

/// Starts the servers, and prepares the nodes without starting them.
pub async fn prepare(bin_dir: &Path, size: usize, packs: &Path) -> Result<TestCluster> {
    let options = TestClusterOptions {
        nodes: 0,
        config: vec![
            ("content", format!("packs_dirs = [\"{}\"]", packs.display())),
            // These times have no effect on the traffic of a healthy group.
            ("raft", "election_min = \"2s\"\nelection_max = \"3s\"\nsession_ttl = \"60s\"".to_owned()),
        ],
        bin_dir: Some(bin_dir.to_owned()),
        env: vec![("SQUALL_LOG__LEVEL".to_owned(), "warn".to_owned())],
        ..TestClusterOptions::default()
    };
    let mut lab = TestCluster::start(options).await?.context("a laboratory can't be made here")?;
    lab.postgres.execute("ALTER SYSTEM SET shared_preload_libraries = 'pg_stat_statements'")?;
    lab.postgres.execute(&format!("ALTER SYSTEM SET max_connections = {}", 20 + size * 10))?;
    lab.postgres.stop_fast()?;
    lab.postgres.start()?;
    lab.postgres.execute("CREATE EXTENSION pg_stat_statements")?;
    lab.options.nodes = FOUNDERS;
    for _ in 0..size {
        lab.prepare_node(&[])?;
    }
    Ok(lab)
}

/// Stops the nodes that run, and starts all with the current options.
pub async fn restart_nodes(lab: &mut TestCluster) -> Result<()> {
    let all: Vec<usize> = (0..lab.nodes.len()).collect();
    let is_new = !lab.nodes[0].is_up();
    if !is_new {
        for &index in all.iter().rev() {
            lab.stop(index, NODE_TIMEOUT).await?;
        }
    }
    // In an existing group, any of the nodes may be needed for a majority.
    for group in all.chunks(if is_new { FOUNDERS } else { all.len() }) {
        group.iter().try_for_each(|&index| lab.launch(index))?;
        for &index in group {
            lab.wait_ready(index, NODE_TIMEOUT).await;
        }
    }
    Ok(())
}
