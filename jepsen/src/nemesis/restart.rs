//! Planned restarts, which either the lab or the nodes themselves put in order.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use futures::future::try_join_all;

use crate::installation::{Installation, becomes_ready, output_of};

/// Time in which a started node must be ready.
pub const START_TIMEOUT: Duration = Duration::from_secs(60);

/// Stops one node after the other in order and starts it again, as in an upgrade.
pub async fn restart_all(installation: &mut dyn Installation) -> Result<()> {
    installation.upgrade();
    for node in 0..installation.nodes().len() {
        installation.stop(node).await?;
        let is_ready = becomes_ready(installation, node, Instant::now() + START_TIMEOUT).await;
        ensure!(is_ready, "node {node} isn't ready within {START_TIMEOUT:?} after a restart");
    }
    Ok(())
}

/// Runs `squall restart` on these nodes at the same time. Each command returns once its node is back.
pub async fn request(installation: &mut dyn Installation, nodes: &[usize]) -> Result<()> {
    let commands = Vec::from_iter(nodes.iter().map(|node| installation.operator_command(*node, &["restart"])));
    try_join_all(commands.into_iter().map(output_of)).await.map(drop)
}
