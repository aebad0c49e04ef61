//! The command line of the fault lab.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum, value_parser};
use jepsen::nemesis::Nemesis;
use jepsen::test_cluster::Backend;
use jepsen::workload::WorkloadKind;

const OUTPUT_DIR: &str = "target/jepsen";

/// Breaks a Squall cluster while clients use it, and checks what it guarantees.
#[derive(Debug, Parser)]
pub struct Arguments {
    #[command(subcommand)]
    pub command: Command,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run the workloads while faults happen. Each round writes its history and report to a directory of its own.
    Run(RunArguments),
    /// Cause the exact faults of a round again, in a new cluster.
    Replay(ReplayArguments),
    /// Show that the lab can fail: switch off one safeguard after the other, and look for the violation that follows.
    Prove {
        /// Directory of a `squall` with the cargo feature `weakened`.
        #[arg(long)]
        bin_dir: PathBuf,
        /// Run only the proofs with these workloads. All run by default.
        #[arg(long, value_enum, value_delimiter = ',')]
        workloads: Vec<WorkloadKind>,
    },
    /// Check a recorded history again.
    Check {
        /// The file `history.json` of a round.
        history: PathBuf,
    },
    /// Sum up all runs in a directory.
    Summary {
        /// Directory of histories and reports.
        #[arg(default_value = OUTPUT_DIR)]
        dir: PathBuf,
        /// Add them to the results in the repository, and write those to docs/reference/faults.md.
        #[arg(long)]
        add: bool,
    },
}

#[derive(Debug, Args)]
pub struct ReplayArguments {
    /// The file `faults.json` of a round. The new reports are written beside it.
    pub plan: PathBuf,
    /// Then leave out faults for as long as one of the same guarantees is violated.
    #[arg(long)]
    pub shorten: bool,
    /// Directory of `squall`; by default that of this program.
    #[arg(long)]
    pub bin_dir: Option<PathBuf>,
    /// Directory of the former release's `squall`, if the round was an upgrade.
    #[arg(long)]
    pub former_bin_dir: Option<PathBuf>,
}

/// Where the cluster is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Place {
    /// Network namespaces of this machine. Each round starts a new cluster.
    Namespaces,
    /// The hosts on which `jepsen/lab/install.sh` has installed one.
    Hosts,
}

#[derive(Debug, Args)]
pub struct RunArguments {
    #[arg(long, value_enum, default_value = "namespaces")]
    pub on: Place,
    /// Number of nodes in namespaces. With five, partitions differ more.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u8).range(3..))]
    pub nodes: u8,
    /// Number of RabbitMQ's brokers in namespaces. With one, its fault leaves the nodes without any.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u8).range(1..))]
    pub brokers: u8,
    /// Number of MongoDB's shards in namespaces, each a replica set. By default it isn't sharded.
    #[arg(long, default_value_t = 0, conflicts_with = "former_bin_dir")]
    pub shards: u8,
    /// Number of actions that each node in namespaces runs at a time. Adds the workload `floods`, which keeps a backlog.
    #[arg(long, value_parser = value_parser!(u16).range(1..))]
    pub slots: Option<u16>,
    /// Seed of the first round; the next one has the next seed. New by default.
    #[arg(long)]
    pub seed: Option<u64>,
    /// Time in which faults happen, in all rounds together.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u64).range(1..))]
    pub minutes: u64,
    /// Longest time of one round.
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..))]
    pub round_minutes: u64,
    /// Workloads, all by default.
    #[arg(long, value_enum, value_delimiter = ',')]
    pub workloads: Vec<WorkloadKind>,
    /// Kinds of faults, all by default.
    #[arg(long, value_enum, value_delimiter = ',')]
    pub nemeses: Vec<Nemesis>,
    /// Cause no faults. No alert may fire then.
    #[arg(long, conflicts_with = "nemeses")]
    pub healthy: bool,
    /// Coordinators that grant permits, one in each round.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "raft")]
    pub coordinators: Vec<Backend>,
    /// Directory of `squall`; by default that of this program.
    #[arg(long)]
    pub bin_dir: Option<PathBuf>,
    /// Directory of the `squall` of a former release, with which the nodes begin. The nemesis `restart` upgrades them.
    #[arg(long)]
    pub former_bin_dir: Option<PathBuf>,
    /// Accept nodes that recover slowly, late ticks, calls that fail for long, and alerts without a fault. For debug
    /// builds and busy machines.
    #[arg(long)]
    pub ignore_times: bool,
    /// Directory for histories and reports.
    #[arg(long, default_value = OUTPUT_DIR)]
    pub out: PathBuf,
}

/// Returns the values as the command line names them.
pub fn names<T: ValueEnum>(values: &[T]) -> String {
    let names = values.iter().filter_map(|value| Some(value.to_possible_value()?.get_name().to_owned()));
    names.collect::<Vec<_>>().join(",")
}
