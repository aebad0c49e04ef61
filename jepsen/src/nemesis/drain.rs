//! Maintenance of a node as the manual describes it: cordon, drain and stop it, then start and uncordon it.

use std::time::Instant;

use anyhow::{Result, ensure};

use super::restart::START_TIMEOUT;
use crate::installation::{Installation, becomes_ready};

/// Time in which the workloads' actions end, on a busy machine.
const DRAIN_TIMEOUT: &str = "120s";

pub async fn begin(installation: &mut dyn Installation, node: usize) -> Result<()> {
    let name = installation.nodes().swap_remove(node).name;
    installation.operate(node, &["cluster", "cordon", &name]).await?;
    installation.operate(node, &["cluster", "drain", &name, "--timeout", DRAIN_TIMEOUT]).await?;
    installation.stop(node).await
}

pub async fn end(installation: &mut dyn Installation, node: usize) -> Result<()> {
    let name = installation.nodes().swap_remove(node).name;
    let is_ready = becomes_ready(installation, node, Instant::now() + START_TIMEOUT).await;
    ensure!(is_ready, "{name} isn't ready within {START_TIMEOUT:?} after its maintenance");
    installation.operate(node, &["cluster", "uncordon", &name]).await.map(drop)
}
