//! Nemeses: the kinds of faults that runs cause.
//!
//! [`Nemesis::plan`] chooses a concrete [`Fault`] by random numbers alone, so that a seed repeats it. To add a kind, add
//! it to both enums, say in [`Fault::begin`] and [`Fault::end`] how it is caused and healed, and describe it in
//! `description.rs`.

mod alarm;
mod cold_start;
mod delay;
mod description;
mod disk;
mod drain;
mod partition;
mod restart;
pub mod restore;
mod ssh_hosts;
mod tool;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;
use nix::sys::signal::Signal;
use rand::RngExt;
use rand::rngs::StdRng;
use serde::{Deserialize, Serialize};
use tokio::task::block_in_place;

use self::alarm::Alarm;
pub use self::description::node_name;
use self::partition::Cut;
use self::tool::Tool;
use crate::history::Micros;
use crate::installation::{Installation, Server, ServerFault};
use crate::test_cluster::{SSH_HOSTS, set_clock};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, ValueEnum)]
pub enum Nemesis {
    /// A node's process is killed (`kill -9`) and started again.
    Kill,
    /// A node's process stands still (`SIGSTOP`) and continues.
    Pause,
    /// All nodes stand still at once, like virtual machines that are moved.
    PauseAll,
    /// A node's host loses its power, and returns.
    PowerOff,
    /// All hosts lose their power at once.
    PowerOffAll,
    /// All nodes and servers lose their power, and one host stays off. The brokers wait for it.
    ColdStart,
    /// All nodes are restarted in order, one after the other; with another release, this is an upgrade.
    Restart,
    /// `squall restart` runs on one node.
    RequestRestart,
    /// `squall restart` runs on all nodes at once.
    RequestRestartAll,
    /// A backup is taken under load. The round ends with a restore of its last one.
    Restore,
    /// A node loses its copy of the consensus group's log, and joins as a new member.
    Rejoin,
    /// A node is cordoned, drained and stopped, and then started and uncordoned.
    Drain,
    /// A further node founds a second group on the same servers.
    StrayNode,
    /// The processes of a majority are killed, and the other nodes keep running actions.
    LoseMajority,
    /// One node is separated from the others, but not from the servers.
    PartitionNode,
    /// A minority of the nodes is separated from the others.
    PartitionHalves,
    /// Each node reaches another majority.
    PartitionRing,
    /// One node receives nothing from the others.
    PartitionOneWay,
    /// A minority or a majority of the nodes is separated from the SSH hosts, but not from the other nodes.
    PartitionHosts,
    /// All connections to the SSH hosts end, and their scripts keep running.
    DropConnections,
    /// An SSH host crashes or shuts down, and boots again.
    RebootHost,
    /// Packets from and to a node are lost.
    Loss,
    /// Packets from and to a node are delayed.
    Delay,
    /// A node's disk is full.
    FullDisk,
    /// A node's disk needs long to write.
    SlowDisk,
    /// A node's clock jumps, or runs at a wrong speed.
    Clock,
    /// MongoDB's primary steps down, or is killed or paused.
    Mongodb,
    /// The RabbitMQ broker that leads the runners' queue is killed, stopped or paused.
    Rabbitmq,
    /// RabbitMQ lacks memory, and blocks all publishers.
    MemoryAlarm,
    /// RabbitMQ lacks disk space, and blocks all publishers.
    DiskAlarm,
    /// PostgreSQL is killed, stopped or paused.
    Postgresql,
    /// PostgreSQL's primary is lost with its data, and a synchronous standby takes over.
    PostgresqlFailover,
    /// A node is lost with its log, together with the leading RabbitMQ, MongoDB and PostgreSQL.
    LoseHost,
    /// Redis is killed or stopped, and so loses its memory, or is paused.
    Redis,
    /// ZooKeeper is killed, stopped or paused.
    Zookeeper,
}

/// The part of an installation that a fault breaks. Two faults at a time break different ones, and begin in this order:
/// those of a disk or clock need a running process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Target {
    Server,
    Network,
    SshHost,
    Machine,
    Process,
}

/// A fault with all its details. Nodes are given by their index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fault {
    Kill { node: usize },
    Pause { nodes: Vec<usize> },
    PowerOff { nodes: Vec<usize> },
    ColdStart { missing: usize },
    Restart,
    RequestRestart { nodes: Vec<usize> },
    Backup { node: usize },
    Rejoin { node: usize },
    LoseHost { node: usize },
    Drain { node: usize },
    StrayNode,
    LoseMajority { nodes: Vec<usize> },
    Partition { cuts: Vec<Cut> },
    PartitionHosts { nodes: Vec<usize> },
    DropConnections,
    RebootHost { host: usize, is_orderly: bool },
    Loss { node: usize, percent: u8 },
    Delay { node: usize, millis: u64, jitter: u64 },
    FullDisk { node: usize },
    SlowDisk { node: usize, millis: u64 },
    Clock { node: usize, offset_seconds: i64, drift: i64 },
    Server { server: Server, fault: ServerFault },
    Alarm { alarm: Alarm },
}

/// A fault that was caused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultRecord {
    /// Name of the nemesis, as on the command line.
    pub nemesis: String,
    pub fault: Fault,
    pub began: Micros,
    /// Time from which the fault was there in full. Causing it takes a moment.
    pub effective: Micros,
    pub healed: Micros,
    /// Time at which all nodes were ready again; `None` if they weren't in time.
    pub recovered: Option<Micros>,
    /// There was no other fault at that time.
    pub is_alone: bool,
    /// MongoDB lost its primary, or the primary its network. Nothing can be stored until another one is elected.
    pub hit_primary: bool,
    /// The chosen node had the timers duty.
    pub had_timers: bool,
}

impl FaultRecord {
    /// Returns `true` if clients behind the load balancer must be served during the fault.
    pub fn is_tolerated(&self) -> bool {
        let hit_all = matches!(&self.fault, Fault::Pause { nodes } | Fault::PowerOff { nodes } if nodes.len() > 1);
        self.is_alone && !self.hit_primary && !hit_all
    }

    /// Creates the record of a single fault from which the nodes recovered at once.
    #[cfg(test)]
    pub(crate) const fn alone(fault: Fault, began: Micros, healed: Micros) -> Self {
        Self {
            nemesis: String::new(),
            fault,
            began,
            effective: began,
            healed,
            recovered: Some(healed),
            is_alone: true,
            hit_primary: false,
            had_timers: false,
        }
    }
}

impl Nemesis {
    /// Returns the name that the command line has.
    pub fn name(self) -> String {
        self.to_possible_value().map_or_else(String::new, |value| value.get_name().to_owned())
    }

    /// Returns `true` if the installation has what this nemesis breaks.
    pub fn is_possible(self, installation: &dyn Installation) -> bool {
        match self {
            Self::FullDisk => installation.small_disk(0).is_some(),
            Self::Clock => installation.clock_setting(0).is_some(),
            Self::StrayNode => installation.has_spare_host(),
            Self::RequestRestart | Self::RequestRestartAll => installation.restarts_soon(),
            Self::Restore => installation.is_disposable(),
            _ if self.needs_ssh_hosts() => installation.ssh_hosts().is_some(),
            Self::PostgresqlFailover | Self::LoseHost => installation.has_standbys(),
            _ => self.server().is_none_or(|server| installation.servers().contains(&server)),
        }
    }

    pub const fn needs_ssh_hosts(self) -> bool {
        matches!(self, Self::PartitionHosts | Self::DropConnections | Self::RebootHost)
    }

    /// Returns `true` if a former release, with which an upgrade begins, may not withstand the fault.
    pub const fn needs_current_release(self) -> bool {
        matches!(
            self,
            Self::RequestRestart
                | Self::RequestRestartAll
                | Self::Restore
                | Self::ColdStart
                | Self::Drain
                | Self::StrayNode
                | Self::LoseMajority
                | Self::MemoryAlarm
                | Self::DiskAlarm
        )
    }

    /// Returns the part that the fault breaks; `None` if there must be no other fault meanwhile: a restart and a drain wait
    /// for nodes, the loss of a log together with that of another node would lose entries that only these two had, and a
    /// stray node rightly takes the store over from a group that can't write to it. A cold start breaks everything.
    /// A backup needs the servers.
    pub const fn target(self) -> Option<Target> {
        match self {
            Self::Restart | Self::Rejoin | Self::LoseHost | Self::Drain | Self::StrayNode | Self::ColdStart => None,
            Self::RequestRestart | Self::RequestRestartAll | Self::Restore => None,
            Self::Kill | Self::Pause | Self::PauseAll | Self::PowerOff | Self::PowerOffAll | Self::LoseMajority => {
                Some(Target::Process)
            }
            Self::PartitionNode
            | Self::PartitionHalves
            | Self::PartitionRing
            | Self::PartitionOneWay
            | Self::PartitionHosts
            | Self::Loss
            | Self::Delay => Some(Target::Network),
            Self::DropConnections | Self::RebootHost => Some(Target::SshHost),
            Self::FullDisk | Self::SlowDisk | Self::Clock => Some(Target::Machine),
            Self::Mongodb
            | Self::Rabbitmq
            | Self::Postgresql
            | Self::PostgresqlFailover
            | Self::Redis
            | Self::Zookeeper
            | Self::MemoryAlarm
            | Self::DiskAlarm => Some(Target::Server),
        }
    }

    const fn server(self) -> Option<Server> {
        Some(match self {
            Self::Mongodb => Server::Mongodb,
            Self::Rabbitmq | Self::MemoryAlarm | Self::DiskAlarm => Server::Rabbitmq,
            Self::Postgresql => Server::Postgresql,
            Self::Redis => Server::Redis,
            Self::Zookeeper => Server::Zookeeper,
            _ => return None,
        })
    }

    /// Chooses the details of a fault. `victim` is the node that it hits, if it hits only one, and otherwise the
    /// first one.
    pub fn plan(self, nodes: usize, victim: usize, rng: &mut StdRng) -> Fault {
        match self {
            Self::Kill => Fault::Kill { node: victim },
            Self::Pause => Fault::Pause { nodes: vec![victim] },
            Self::PauseAll => Fault::Pause { nodes: (0..nodes).collect() },
            Self::PowerOff => Fault::PowerOff { nodes: vec![victim] },
            Self::PowerOffAll => Fault::PowerOff { nodes: (0..nodes).collect() },
            Self::ColdStart => Fault::ColdStart { missing: victim },
            Self::Restart => Fault::Restart,
            Self::RequestRestart => Fault::RequestRestart { nodes: vec![victim] },
            Self::RequestRestartAll => Fault::RequestRestart { nodes: (0..nodes).collect() },
            Self::Restore => Fault::Backup { node: victim },
            Self::Rejoin => Fault::Rejoin { node: victim },
            Self::LoseHost => Fault::LoseHost { node: victim },
            Self::PostgresqlFailover => Fault::Server { server: Server::Postgresql, fault: ServerFault::Failover },
            Self::Drain => Fault::Drain { node: victim },
            Self::StrayNode => Fault::StrayNode,
            Self::LoseMajority => {
                Fault::LoseMajority { nodes: (0..=nodes / 2).map(|step| (victim + step) % nodes).collect() }
            }
            Self::MemoryAlarm => Fault::Alarm { alarm: Alarm::Memory },
            Self::DiskAlarm => Fault::Alarm { alarm: Alarm::Disk },
            Self::PartitionNode => Fault::Partition { cuts: partition::alone(nodes, victim) },
            Self::PartitionHalves => Fault::Partition { cuts: partition::halves(nodes, victim) },
            Self::PartitionRing => Fault::Partition { cuts: partition::ring(nodes, victim) },
            Self::PartitionOneWay => Fault::Partition { cuts: partition::deaf(nodes, victim) },
            Self::PartitionHosts => {
                let count = rng.random_range(1..nodes);
                Fault::PartitionHosts { nodes: (0..count).map(|step| (victim + step) % nodes).collect() }
            }
            Self::DropConnections => Fault::DropConnections,
            Self::RebootHost => {
                Fault::RebootHost { host: rng.random_range(0..SSH_HOSTS), is_orderly: rng.random_bool(0.5) }
            }
            Self::Loss => Fault::Loss { node: victim, percent: rng.random_range(5..50) },
            Self::Delay => {
                Fault::Delay { node: victim, millis: rng.random_range(5..200), jitter: rng.random_range(0..100) }
            }
            Self::FullDisk => Fault::FullDisk { node: victim },
            Self::SlowDisk => Fault::SlowDisk { node: victim, millis: rng.random_range(10..200) },
            Self::Clock => {
                let is_jump = rng.random_bool(0.5);
                let (offset_seconds, drift) = (rng.random_range(-30..=30), rng.random_range(-100_000..=100_000));
                if is_jump {
                    Fault::Clock { node: victim, offset_seconds, drift: 0 }
                } else {
                    Fault::Clock { node: victim, offset_seconds: 0, drift }
                }
            }
            Self::Mongodb | Self::Rabbitmq | Self::Postgresql | Self::Redis | Self::Zookeeper => {
                let server = self.server().unwrap_or(Server::Mongodb);
                let faults = server.faults();
                Fault::Server { server, fault: faults[rng.random_range(0..faults.len())] }
            }
        }
    }
}

impl Fault {
    /// Returns `true` if an operator causes it on purpose, so that no call may fail from its beginning on.
    pub const fn is_planned(&self) -> bool {
        matches!(self, Self::Restart | Self::RequestRestart { .. } | Self::Backup { .. } | Self::Drain { .. })
    }

    /// Returns `true` if the fault hits MongoDB's primary, which may be on the host of a node.
    pub fn hits_primary(&self, host: Option<usize>) -> bool {
        match self {
            Self::Server { server, .. } => *server == Server::Mongodb,
            Self::LoseHost { .. } | Self::ColdStart { .. } => true,
            Self::PowerOff { nodes } => host.is_some_and(|host| nodes.contains(&host)),
            Self::Rejoin { node } | Self::Loss { node, .. } | Self::Delay { node, .. } => host == Some(*node),
            // Of three members, it needs one besides itself.
            Self::Partition { cuts } => cuts.iter().filter(|(_, to)| host == Some(*to)).count() > 1,
            _ => false,
        }
    }

    /// Causes the fault. It lasts until [`end`](Self::end), and the tools must run until then.
    pub async fn begin(&self, installation: &mut dyn Installation) -> Result<Vec<Tool>> {
        let nodes = installation.nodes();
        match self {
            Self::Kill { node } => installation.kill(*node).await?,
            Self::Pause { nodes: paused } => {
                block_in_place(|| paused.iter().try_for_each(|node| nodes[*node].link.signal_node(Signal::SIGSTOP)))?
            }
            Self::PowerOff { nodes } => {
                for node in nodes {
                    installation.power_off(*node).await?;
                }
            }
            Self::ColdStart { missing } => cold_start::begin(installation, *missing).await?,
            Self::Restart => restart::restart_all(installation).await?,
            Self::RequestRestart { nodes } => restart::request(installation, nodes).await?,
            Self::Backup { node } => restore::back_up(installation, *node).await?,
            Self::Rejoin { node } => {
                installation.power_off(*node).await?;
                installation.forget_group(*node).await?;
            }
            Self::LoseHost { node } => {
                // It takes seconds to find the leading broker, and the others follow at once.
                installation.break_server(Server::Rabbitmq, ServerFault::Kill).await?;
                installation.break_server(Server::Mongodb, ServerFault::Kill).await?;
                installation.power_off(*node).await?;
                installation.break_server(Server::Postgresql, ServerFault::Failover).await?;
                installation.forget_group(*node).await?;
            }
            Self::Drain { node } => drain::begin(installation, *node).await?,
            Self::StrayNode => installation.start_stray_node().await?,
            Self::LoseMajority { nodes } => {
                for node in nodes {
                    installation.kill(*node).await?;
                }
            }
            Self::Alarm { alarm } => alarm.raise(installation).await?,
            Self::Partition { cuts } => block_in_place(|| partition::begin(&nodes, cuts))?,
            Self::PartitionHosts { nodes } => ssh_hosts::separate(installation, nodes)?,
            Self::DropConnections => ssh_hosts::drop_connections(installation)?,
            Self::RebootHost { host, is_orderly } => ssh_hosts::shut_down(installation, *host, *is_orderly)?,
            Self::Loss { node, percent } => block_in_place(|| nodes[*node].link.lose(*percent))?,
            Self::Delay { node, millis, jitter } => {
                return block_in_place(|| delay::begin(&nodes[*node].link, *millis, *jitter));
            }
            Self::FullDisk { node } => {
                let disk = installation.small_disk(*node).context("the node has no disk of its own")?;
                block_in_place(|| disk::fill(&disk))?;
            }
            Self::SlowDisk { node, millis } => {
                return block_in_place(|| disk::slow_down(&nodes[*node].link, *millis));
            }
            Self::Clock { node, offset_seconds, drift } => {
                let setting = installation.clock_setting(*node).context("the node has no clock of its own")?;
                let is_read = block_in_place(|| nodes[*node].link.has_mapped(&setting))?;
                ensure!(is_read, "the node doesn't read {}", setting.display());
                set_clock(&setting, *offset_seconds, *drift)?;
            }
            Self::Server { server, fault } => installation.break_server(*server, *fault).await?,
        }
        Ok(Vec::new())
    }

    /// Heals the fault, and returns without waiting until the nodes have recovered.
    pub async fn end(&self, installation: &mut dyn Installation, tools: Vec<Tool>) -> Result<()> {
        let nodes = installation.nodes();
        match self {
            Self::Kill { node } | Self::Rejoin { node } => installation.start(*node).await?,
            Self::Pause { nodes: paused } => {
                for node in paused {
                    // If the process has ended meanwhile, it is started again like any other.
                    let _ = block_in_place(|| nodes[*node].link.signal_node(Signal::SIGCONT));
                }
            }
            Self::PowerOff { nodes } | Self::LoseMajority { nodes } => {
                for node in nodes {
                    installation.start(*node).await?;
                }
            }
            Self::LoseHost { node } => {
                for server in [Server::Mongodb, Server::Postgresql, Server::Rabbitmq] {
                    installation.repair_server(server).await?;
                }
                installation.start(*node).await?;
            }
            Self::ColdStart { .. } => installation.boot(None).await?,
            Self::Drain { node } => drain::end(installation, *node).await?,
            Self::StrayNode => installation.until_stray_node_is_refused().await?,
            Self::Alarm { alarm } => alarm.clear(installation).await?,
            Self::Restart | Self::RequestRestart { .. } | Self::Backup { .. } | Self::SlowDisk { .. } => {}
            Self::Partition { .. } => block_in_place(|| partition::end(&nodes)),
            Self::PartitionHosts { .. } => ssh_hosts::rejoin(installation)?,
            Self::DropConnections => ssh_hosts::drop_connections(installation)?,
            Self::RebootHost { host, .. } => ssh_hosts::boot(installation, *host)?,
            Self::Loss { node, .. } => block_in_place(|| nodes[*node].link.stop_loss()),
            Self::Delay { node, .. } => block_in_place(|| delay::end(&nodes[*node].link))?,
            Self::FullDisk { node } => {
                let disk = installation.small_disk(*node).context("the node has no disk of its own")?;
                block_in_place(|| disk::free(&disk))?;
            }
            Self::Clock { node, .. } => {
                let setting = installation.clock_setting(*node).context("the node has no clock of its own")?;
                set_clock(&setting, 0, 0)?;
            }
            Self::Server { server, .. } => installation.repair_server(*server).await?,
        }
        block_in_place(|| drop(tools));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    #[test]
    fn primary_is_hit_if_its_host_is_left_alone() {
        let hits = |cuts: Vec<Cut>, host| Fault::Partition { cuts }.hits_primary(host);
        assert!(hits(partition::alone(3, 1), Some(1)) && hits(partition::deaf(3, 1), Some(1)));
        assert!(!hits(partition::alone(3, 1), Some(0)) && !hits(partition::alone(3, 1), None));
        assert!((0..3).all(|host| !hits(partition::ring(3, 1), Some(host))));
    }

    #[test]
    fn seed_repeats_the_faults() {
        let plan = |seed| {
            let mut rng = StdRng::seed_from_u64(seed);
            let faults = Nemesis::value_variants().iter().map(|nemesis| nemesis.plan(3, 1, &mut rng));
            faults.collect::<Vec<_>>()
        };
        assert_eq!(plan(7), plan(7));
        assert_ne!(plan(7), plan(8));
    }
}
