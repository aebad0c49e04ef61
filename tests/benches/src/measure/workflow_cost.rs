//! CPU time of actions and workflows on a busy node, without that of the actions' processes.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::Bench;
use crate::cost::{Cost, compare};

/// Each action, and how often it runs in a turn.
const ACTIONS: [(&str, usize); 4] =
    [("core.noop", 8_000), ("flows.one", 2_400), ("flows.ten", 800), ("flows.commands", 400)];

pub async fn run(bench: &Bench, bin_dirs: &[PathBuf]) -> Result<()> {
    for (action, count) in ACTIONS {
        let turn = async |bin_dir: &Path| {
            let data = tempfile::tempdir_in(bench.data.path())?;
            let bench = Bench { bin_dir: bin_dir.to_owned(), data, limits: bench.limits };
            crate::packs::write_flows(&bench.packs())?;
            let (server, mut client) = bench.start().await?;
            super::register(&mut client, "flows").await?;
            let cpu_millis = || Ok(server.cpu_time().as_secs_f64() * 1e3);
            Cost::measure(std::slice::from_ref(&client.access), action, count, cpu_millis).await
        };
        compare(bin_dirs, turn).await?;
    }
    Ok(())
}
