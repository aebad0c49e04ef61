//! CPU time of actions and workflows on a busy node, without that of the actions' processes.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use tempfile::TempDir;

use super::Bench;
use crate::cost::{Cost, Order, WORKLOADS, compare};

pub async fn run(bench: &Bench, bin_dirs: &[PathBuf]) -> Result<()> {
    let mut copies = Vec::new();
    for bin_dir in bin_dirs {
        copies.push(copy_program(bin_dir, bench.data.path()).await?);
    }
    for workload in WORKLOADS {
        let mut nodes = Vec::new();
        for copy in &copies {
            let data = tempfile::tempdir_in(bench.data.path())?;
            let bench = Bench { bin_dir: copy.path().to_owned(), data, limits: bench.limits };
            crate::packs::write_flows(&bench.packs())?;
            let (server, mut client) = bench.start().await?;
            super::register(&mut client, "flows").await?;
            nodes.push((server, [client.access.clone()], bench.data));
        }
        let round = async |build: usize| {
            let (server, access, _) = &nodes[build];
            Cost::measure(access, workload, || Ok(server.cpu_time().as_secs_f64() * 1e3)).await
        };
        compare(bin_dirs, Order::Together, round).await?;
    }
    Ok(())
}

/// Copies `squall` to a new directory. Nodes that run the same file share its code in the processor's caches, which gives
/// them an advantage over the others.
async fn copy_program(bin_dir: &Path, parent: &Path) -> Result<TempDir> {
    let directory = tempfile::tempdir_in(parent)?;
    let (program, copy) = (bin_dir.join("squall"), directory.path().join("squall"));
    tokio::fs::copy(&program, &copy).await.with_context(|| format!("can't copy {}", program.display()))?;
    // Otherwise the disk would still be busy with the copy during the first rounds.
    tokio::fs::File::open(&copy).await?.sync_all().await?;
    Ok(directory)
}
