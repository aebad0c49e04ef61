//! Nodes in network namespaces of this machine, with private servers.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};
use async_trait::async_trait;
use servers::{Mongo, MongoShards, Process, Rabbit, ReplicaSet};
use tokio::task::block_in_place;

use super::stray::StrayNode;
use super::{Installation, NodePlace, Server, ServerFault};
use crate::test_cluster::{Balancer, Member, PASSWORD, SshHosts, TestCluster, TestClusterOptions};

const STOP_TIMEOUT: Duration = Duration::from_secs(60);
const SHORT_RESTART_WAIT: &str = "restart_wait = \"3s\"";

pub struct Namespaces {
    // Dropped in this order: the balancer and the hosts end before the nodes and their network.
    balancer: Balancer,
    ssh_hosts: Option<SshHosts>,
    cluster: TestCluster,
    shared: PathBuf,
    /// Directory of the release to which the nodes are upgraded.
    next_bin_dir: Option<PathBuf>,
    stray: StrayNode,
    /// Number of faults of MongoDB that have ended. They hit each shard and a router in turn.
    mongo_faults: usize,
}

impl Namespaces {
    /// Starts a new cluster with the `squall` that the options name. `next_bin_dir` has the one to which it may be
    /// upgraded. Returns `None`, and prints a note, if this machine lacks what the cluster needs.
    pub async fn start(mut options: TestClusterOptions, next_bin_dir: Option<PathBuf>) -> Result<Option<Self>> {
        let shared = servers::private_dir("shared")?;
        let packs = shared.join("packs");
        std::fs::create_dir_all(&packs)?;
        options.config.push(("content", format!("packs_dirs = [\"{}\"]", packs.display())));
        // Every tick counts, also those due while all nodes are down. A slow machine may need a minute to start them.
        options.config.push(("timers", "catch_up_window = \"10m\"".to_owned()));
        // Shorter than most partitions, so that a node that is cut off from the hosts gives up its logins.
        options.config.push(("ssh", "connect_timeout = \"4s\"".to_owned()));
        // A former release may not know this setting.
        if options.bin_dir == next_bin_dir {
            options.config.push(("node", SHORT_RESTART_WAIT.to_owned()));
        }
        let Some(mut cluster) = TestCluster::start(options).await? else { return Ok(None) };
        let Some(balancer) = Balancer::start(&cluster).await? else { return Ok(None) };
        block_in_place(|| cluster.mongo_sets().iter().try_for_each(ReplicaSet::use_default_elections))?;
        Ok(Some(Self {
            balancer,
            ssh_hosts: None,
            cluster,
            shared,
            next_bin_dir,
            stray: StrayNode::default(),
            mongo_faults: 0,
        }))
    }

    fn mongo_process(&mut self) -> Result<&mut Process> {
        let set = match &mut self.cluster.shards {
            None => &mut self.cluster.mongo,
            Some(MongoShards { shards, routers }) => {
                let turn = self.mongo_faults % (shards.len() + 1);
                let Some(shard) = shards.get_mut(turn) else { return Ok(&mut routers[0].process) };
                shard
            }
        };
        let primary = set.wait_for_primary()?;
        Ok(&mut set.members[primary].process)
    }

    /// Returns the process of a server. MongoDB's is that of the primary, RabbitMQ's that of the broker that leads the
    /// queue of the runners.
    fn process(&mut self, server: Server) -> Result<&mut Process> {
        Ok(match server {
            Server::Mongodb => self.mongo_process()?,
            Server::Rabbitmq => &mut self.cluster.rabbit.leader("jobs.run")?.process,
            Server::Postgresql => &mut self.cluster.postgres.process,
            Server::Redis => &mut self.cluster.redis.as_mut().context("there is no Redis")?.process,
            Server::Zookeeper => &mut self.cluster.zookeeper.as_mut().context("there is no ZooKeeper")?.process,
        })
    }
}

#[async_trait]
impl Installation for Namespaces {
    fn nodes(&self) -> Vec<NodePlace> {
        let place = |node: &Member| NodePlace {
            name: node.name.clone(),
            base: node.base.clone(),
            link: self.cluster.network.link(node.index),
        };
        // A stray node comes after these.
        self.cluster.nodes.iter().take(self.cluster.options.nodes).map(place).collect()
    }

    fn balancer(&self) -> &str {
        &self.balancer.base
    }

    fn password(&self) -> &str {
        PASSWORD
    }

    fn shared(&self) -> &Path {
        &self.shared
    }

    fn small_disk(&self, node: usize) -> Option<PathBuf> {
        let node = &self.cluster.nodes[node];
        self.cluster.options.disk_size.is_some().then(|| node.dir.join("data"))
    }

    fn clock_setting(&self, node: usize) -> Option<PathBuf> {
        self.cluster.options.has_own_clocks.then(|| self.cluster.nodes[node].clock_setting())
    }

    fn servers(&self) -> Vec<Server> {
        let mut servers = vec![Server::Mongodb, Server::Rabbitmq, Server::Postgresql];
        servers.extend(self.cluster.redis.as_ref().map(|_| Server::Redis));
        servers.extend(self.cluster.zookeeper.as_ref().map(|_| Server::Zookeeper));
        servers
    }

    fn has_standbys(&self) -> bool {
        self.cluster.options.postgres_standbys > 0
    }

    async fn primary_host(&mut self) -> Result<Option<usize>> {
        Ok(None)
    }

    fn upgrade(&mut self) {
        if let Some(next) = self.next_bin_dir.take() {
            self.cluster.options.bin_dir = Some(next);
        }
    }

    async fn start(&mut self, node: usize) -> Result<()> {
        if self.cluster.nodes[node].is_running() { Ok(()) } else { self.cluster.launch(node) }
    }

    async fn stop(&mut self, node: usize) -> Result<()> {
        self.cluster.stop(node, STOP_TIMEOUT).await.context("a planned stop failed")
    }

    async fn kill(&mut self, node: usize) -> Result<()> {
        block_in_place(|| self.cluster.kill_process(node));
        Ok(())
    }

    async fn power_off(&mut self, node: usize) -> Result<()> {
        block_in_place(|| self.cluster.kill(node));
        Ok(())
    }

    async fn black_out(&mut self) -> Result<()> {
        block_in_place(|| {
            (0..self.cluster.options.nodes).for_each(|node| self.cluster.kill(node));
            self.cluster.kill_servers()
        })
    }

    async fn boot(&mut self, missing: Option<usize>) -> Result<()> {
        // As on real hosts, the nodes are up before their servers.
        for node in (0..self.cluster.options.nodes).filter(|node| Some(*node) != missing) {
            self.start(node).await?;
        }
        block_in_place(|| self.cluster.start_servers(missing))
    }

    async fn forget_group(&mut self, node: usize) -> Result<()> {
        Ok(std::fs::remove_dir_all(self.cluster.nodes[node].dir.join("data/raft"))?)
    }

    fn operator_command(&self, node: usize, arguments: &[&str]) -> Command {
        self.cluster.operator_command(node, arguments)
    }

    fn restarts_soon(&self) -> bool {
        self.cluster.options.config.iter().any(|(_, line)| line == SHORT_RESTART_WAIT)
    }

    fn is_disposable(&self) -> bool {
        true
    }

    async fn start_ssh_hosts(&mut self) -> Result<()> {
        self.ssh_hosts = Some(block_in_place(|| SshHosts::start(&mut self.cluster.network, &self.shared))?);
        Ok(())
    }

    fn ssh_hosts(&self) -> Option<&SshHosts> {
        self.ssh_hosts.as_ref()
    }

    fn has_spare_host(&self) -> bool {
        true
    }

    async fn start_stray_node(&mut self) -> Result<()> {
        block_in_place(|| self.stray.start(&mut self.cluster))
    }

    async fn until_stray_node_is_refused(&mut self) -> Result<()> {
        self.stray.until_refused(&mut self.cluster).await
    }

    async fn control_broker(&mut self, arguments: &[&str]) -> Result<String> {
        block_in_place(|| self.cluster.rabbit.brokers[0].ctl(arguments))
    }

    async fn break_server(&mut self, server: Server, fault: ServerFault) -> Result<()> {
        block_in_place(|| match fault {
            ServerFault::Kill => self.process(server)?.kill(),
            // PostgreSQL would wait until all clients have left.
            ServerFault::Stop if server == Server::Postgresql => self.cluster.postgres.stop_fast(),
            ServerFault::Stop => self.process(server)?.stop(),
            ServerFault::Pause => self.process(server)?.pause(),
            ServerFault::Failover => self.cluster.standbys.fail_over(&mut self.cluster.postgres),
            ServerFault::StepDown => {
                let sets = self.cluster.mongo_sets();
                sets[self.mongo_faults % sets.len()].step_down()
            }
        })
    }

    async fn repair_server(&mut self, server: Server) -> Result<()> {
        let cluster = &mut self.cluster;
        // This starts a killed server and continues a paused one.
        block_in_place(|| match server {
            Server::Mongodb => {
                self.mongo_faults += 1;
                let sharded = cluster.shards.iter_mut().flat_map(MongoShards::servers);
                cluster.mongo.members.iter_mut().chain(sharded).try_for_each(Mongo::start)
            }
            Server::Rabbitmq => cluster.rabbit.brokers.iter_mut().try_for_each(Rabbit::start),
            Server::Postgresql => cluster.postgres.start().and_then(|()| cluster.standbys.repair(&cluster.postgres)),
            Server::Redis => cluster.redis.as_mut().context("there is no Redis")?.start(),
            Server::Zookeeper => cluster.zookeeper.as_mut().context("there is no ZooKeeper")?.start(),
        })
    }

    async fn logs(&mut self) -> Result<Vec<(String, String)>> {
        let of_nodes = self.cluster.nodes.iter().map(|node| (node.name.clone(), node.log()));
        let hosts = self.ssh_hosts.iter().flat_map(|started| &started.hosts);
        Ok(block_in_place(|| of_nodes.chain(hosts.map(|host| (host.name.clone(), host.log()))).collect()))
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.shared);
    }
}
