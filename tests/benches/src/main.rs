//! Measures a single box, `squall-bench [--bin-dir DIR] [MEASUREMENT…]`, or a cluster, `squall-bench cluster …`.
//! `squall-bench fill DATA_DIR COUNT` measures nothing: it gives a stopped node a long history.
//!
//! It starts `squall dev` on a temporary directory, drives it over HTTP with a light client on the same machine, and
//! prints one line per figure. `scripts/bench.py` reads these lines for the manual. Each run on a single box first
//! measures the limits of the machine, and shows figures as shares of them.

mod client;
mod cluster;
mod cost;
mod limits;
mod load;
mod measure;
mod packs;
mod server;
mod stats;
mod target;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, bail, ensure};
use clap::Parser;
use tokio::signal::unix::{SignalKind, signal};

use crate::limits::Limits;
use crate::target::{MISSED_STATUS, Missed};

/// Load generator for a single box.
#[derive(Debug, Parser)]
struct Arguments {
    /// Directory of `squall` and `st2`; by default that of this program. Repeat it to compare builds in `workflow-cost`,
    /// whose length `SQUALL_BENCH_ROUNDS` (9) and `SQUALL_BENCH_PERCENT` (100) set.
    #[arg(long)]
    bin_dir: Vec<PathBuf>,
    /// Where to create the data directories: on a real disk, not a tmpfs.
    #[arg(long)]
    data_root: Option<PathBuf>,
    /// Measurements to run: limits, latency, throughput, rules, storms, fairness, criteria, chat, timers, idle, cli,
    /// many-rules, search,
    /// workflows, workflow-cost, steps, workflow-context, workflow-tests, validation, python, sensors, pack-edits, oversized,
    /// parameters, elements, waits, api, history, teams, schedules, installation, fleet, hosts, remote-steps, copy,
    /// rollout, purge.
    /// Everything of a single box if none is named.
    /// After the word `cluster`: latency, backlog, fairness, workflows, workflow-cost, packs, failover, ticks, sensors,
    /// rolling, purge, with three nodes; scale, with 3, 9 and 24 (all need root).
    /// After the word `fill`: the data directory of a stopped node, and a number. It gets so many copies of its
    /// executions.
    measurements: Vec<String>,
}

fn main() -> Result<ExitCode> {
    match run(Arguments::parse()) {
        Err(error) if error.is::<Missed>() => {
            eprintln!("{error}");
            Ok(ExitCode::from(MISSED_STATUS))
        }
        result => result.map(|()| ExitCode::SUCCESS),
    }
}

fn run(arguments: Arguments) -> Result<()> {
    let mut bin_dirs = arguments.bin_dir;
    if bin_dirs.is_empty() {
        bin_dirs.push(std::env::current_exe()?.parent().context("no parent directory")?.to_owned());
    }
    let can_compare = arguments.measurements.iter().filter(|name| *name != "cluster").eq(["workflow-cost"]);
    ensure!(bin_dirs.len() == 1 || can_compare, "only workflow-cost and cluster workflow-cost compare several builds");
    if let Some((first, names)) = arguments.measurements.split_first()
        && first == "cluster"
    {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
        return runtime.block_on(until_interrupted(cluster::run(&bin_dirs, names)));
    }
    if let [command, data, count] = arguments.measurements.as_slice()
        && command == "fill"
    {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        return runtime.block_on(measure::history::fill(Path::new(data), count.parse()?));
    }
    let data_root = arguments.data_root.unwrap_or_else(std::env::temp_dir);
    let limits = Limits::measure(&data_root)?;
    print!("{limits}");
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(until_interrupted(measure::run(&bin_dirs, &data_root, limits, &arguments.measurements)))
}

/// Drops the measurements on a signal, which stops their nodes and servers and removes their networks.
async fn until_interrupted(measurements: impl Future<Output = Result<()>>) -> Result<()> {
    let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
    tokio::select! {
        result = Box::pin(measurements) => result,
        _ = interrupt.recv() => bail!("interrupted"),
        _ = terminate.recv() => bail!("terminated"),
    }
}
