//! Workloads: concurrent clients that use Squall through the load balancer while faults happen, and record what they see.
//!
//! The lab's README says how to add one.

mod alerts;
mod executions;
mod fleet;
mod floods;
mod host_locks;
mod leases;
mod oversized;
mod packs;
mod policies;
mod registers;
mod requests;
mod rollouts;
mod rules;
mod running;
mod sensors;
mod storms;
pub mod timers;
mod workflows;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;
use clap::ValueEnum;
use e2e::Api;
use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio_util::sync::CancellationToken;

pub use running::{Results, RunningWorkloads};

use crate::checker::Record;
use crate::history::RunClock;
use crate::test_cluster::SshHost;

/// Name of the pack with the workloads' actions and sensors.
pub const PACK: &str = "lab";

/// How quickly clients ask for more work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pace {
    /// At their own rates, also while the cluster falls behind. It must catch up soon after the run.
    Fixed,
    /// Each client also waits for its previous work, so a slow machine gets less load instead of a growing backlog.
    Adaptive,
}

/// Everything that workloads need to know about a run.
pub struct RunContext {
    /// Client of the load balancer.
    pub api: Api,
    /// Client of each node, for what only that node can tell.
    pub nodes: Vec<Api>,
    /// Directory that all nodes share with this process.
    pub shared: PathBuf,
    /// Hosts on which the nodes can run scripts. Empty unless a workload needs them.
    pub ssh_hosts: Vec<SshHost>,
    pub clock: RunClock,
    pub seed: u64,
    pub pace: Pace,
    /// Suffix for names that must be new in this run.
    pub tag: String,
}

impl RunContext {
    pub fn new(api: Api, nodes: Vec<Api>, shared: &Path, seed: u64) -> Self {
        let clock = RunClock::start();
        Self {
            api,
            nodes,
            shared: shared.to_owned(),
            ssh_hosts: Vec::new(),
            clock,
            seed,
            pace: Pace::Fixed,
            tag: format!("{:x}", clock.now()),
        }
    }

    /// Returns the random choices of a workload's client.
    pub fn rng(&self, client: usize) -> StdRng {
        StdRng::seed_from_u64(self.seed.wrapping_add(client as u64))
    }
}

#[async_trait]
pub trait Workload: Send + Sync {
    /// Returns the files that the workload adds to the pack [`PACK`], by path.
    fn pack_files(&self) -> Vec<(String, String)> {
        Vec::new()
    }

    /// Creates what the workload needs, after the pack was registered.
    async fn prepare(&self, _context: &RunContext) -> Result<()> {
        Ok(())
    }

    /// Works until `stop`. No call may be dropped before its end.
    async fn run(&self, context: &RunContext, stop: &CancellationToken);

    /// Returns the history, with the state that the workload has led to. It is called again while the record shows that
    /// something isn't complete yet.
    async fn record(&self, context: &RunContext) -> Result<Record>;

    /// Returns the time after the last request in which the workload may still cause executions.
    fn grace_period(&self) -> Duration {
        Duration::ZERO
    }

    /// Removes what would continue to work after the run, such as timers.
    async fn clean_up(&self, _context: &RunContext) -> Result<()> {
        Ok(())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, ValueEnum)]
pub enum WorkloadKind {
    /// Executions are requested, and repeated with their idempotency key until there is an answer.
    Executions,
    /// Rules on webhooks, and events for them.
    Rules,
    /// Concurrent alerts of the same key, for rules with each throttle and each setting of `while_running`.
    Storms,
    /// Rules with timers of one to three seconds.
    Timers,
    /// Executions under a concurrency policy.
    Policies,
    /// Actions and a workflow that lock overlapping lists of hosts.
    HostLocks,
    /// Workflows with a join, items and a workflow inside.
    Workflows,
    /// Keys of the datastore, which are read, written, and written only if they are unchanged.
    Registers,
    /// Sensors that write to a ledger and send events.
    Sensors,
    /// Versions of a pack that are installed one after the other.
    Packs,
    /// Workflows that wait, get a signal and clean up, while new versions of their pack are deployed.
    Rollouts,
    /// Locked rollouts of steps, with approvals and rollbacks, on hosts that run OpenSSH.
    Fleet,
    /// The consensus group's state as each node reports it.
    Leases,
    /// Requests that would take far too much memory.
    Oversized,
    /// A hundred executions of one user at a time, which form a backlog if the nodes have few slots.
    Floods,
    /// Jobs that fail and recover, and a route that reports them to an unsteady receiver.
    Alerts,
}

impl WorkloadKind {
    /// Creates the workload, with its ledgers in the shared directory.
    pub fn create(self, shared: &Path) -> Result<Arc<dyn Workload>> {
        let workload: Arc<dyn Workload> = match self {
            Self::Executions => Arc::new(executions::Executions::new(shared)?),
            Self::Floods => Arc::new(floods::Floods::new(shared)?),
            Self::Rules => Arc::new(rules::Rules::new(shared)?),
            Self::Storms => Arc::new(storms::Storms::new(shared)?),
            Self::Timers => Arc::new(timers::Timers::default()),
            Self::Policies => Arc::new(policies::Policies::new(shared)?),
            Self::HostLocks => Arc::new(host_locks::HostLocks::new(shared)?),
            Self::Workflows => Arc::new(workflows::Workflows::new(shared)?),
            Self::Registers => Arc::new(registers::Registers::default()),
            Self::Sensors => Arc::new(sensors::Sensors::new(shared)?),
            Self::Packs => Arc::new(packs::Packs::new(shared)),
            Self::Rollouts => Arc::new(rollouts::Rollouts::new(shared)?),
            Self::Fleet => Arc::new(fleet::Fleet::new(shared)?),
            Self::Alerts => Arc::new(alerts::Alerts::default()),
            Self::Leases => Arc::new(leases::Leases::default()),
            Self::Oversized => Arc::new(oversized::Oversized::default()),
        };
        Ok(workload)
    }
}
