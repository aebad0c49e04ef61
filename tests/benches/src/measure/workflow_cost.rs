//! CPU time of actions and workflows on a busy node, without that of the actions' processes.

use std::path::PathBuf;

use anyhow::Result;

use super::Bench;
use crate::cost::{Cost, Order, WORKLOADS, compare};

pub async fn run(bench: &Bench, bin_dirs: &[PathBuf]) -> Result<()> {
    for workload in WORKLOADS {
        let mut nodes = Vec::new();
        for bin_dir in bin_dirs {
            let data = tempfile::tempdir_in(bench.data.path())?;
            let bench = Bench { bin_dir: bin_dir.clone(), data, limits: bench.limits };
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
