//! Installations that runs use and break: nodes in [network namespaces](namespaces), or on the lab's booted
//! [`hosts`].

pub mod hosts;
pub mod namespaces;
mod stray;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use async_trait::async_trait;
use e2e::Api;
use serde::{Deserialize, Serialize};

use crate::link::Link;
use crate::test_cluster::SshHosts;

/// Interval between checks of a node's readiness, and the timeout of each.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);
/// Time in which an operator's command must end. A restart waits for those of all other nodes.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);

/// Where a node is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodePlace {
    /// The node's name in the cluster.
    pub name: String,
    /// Address of its API, `http://HOST:PORT`.
    pub base: String,
    pub link: Link,
}

#[async_trait]
pub trait Installation: Send {
    fn nodes(&self) -> Vec<NodePlace>;

    /// Returns the address of the load balancer.
    fn balancer(&self) -> &str;

    /// Returns the password of the administrator `st2admin`.
    fn password(&self) -> &str;

    /// Returns a directory that all nodes share with this process, which no fault affects. The nodes load the packs in
    /// its folder `packs`.
    fn shared(&self) -> &Path;

    /// Returns a directory on the node's own small file system, if it has one.
    fn small_disk(&self, node: usize) -> Option<PathBuf>;

    /// Returns the file that sets the node's clock, if it has a clock of its own.
    fn clock_setting(&self, node: usize) -> Option<PathBuf>;

    /// Returns the servers that can be broken.
    fn servers(&self) -> Vec<Server>;

    /// Returns `true` if PostgreSQL can [fail over](ServerFault::Failover).
    fn has_standbys(&self) -> bool;

    /// Returns the node whose host has MongoDB's primary, if it is on any. All hosts must be on.
    async fn primary_host(&mut self) -> Result<Option<usize>>;

    /// Lets nodes start with the current release from now on, if they began with a former one.
    fn upgrade(&mut self);

    /// Starts a node, and its host if that is off, without waiting until it is ready. A running node is left alone.
    async fn start(&mut self, node: usize) -> Result<()>;

    /// Stops a node as an operator does: it finishes what runs and hands everything over.
    async fn stop(&mut self, node: usize) -> Result<()>;

    /// Kills only the node's own process (`kill -9`). Its actions and sensors may continue.
    async fn kill(&mut self, node: usize) -> Result<()>;

    /// Ends everything on the node's host at once.
    async fn power_off(&mut self, node: usize) -> Result<()>;

    /// Ends all hosts at once, with their servers.
    async fn black_out(&mut self) -> Result<()>;

    /// Starts the nodes and servers of all hosts but a `missing` one, without waiting for the nodes.
    async fn boot(&mut self, missing: Option<usize>) -> Result<()>;

    /// Deletes a stopped node's copy of the consensus group's log.
    async fn forget_group(&mut self, node: usize) -> Result<()>;

    /// Returns the command `squall ARGUMENTS` as an operator runs it on the node's host.
    fn operator_command(&self, node: usize, arguments: &[&str]) -> Command;

    /// Runs such a command, and returns its stdout.
    async fn operate(&mut self, node: usize, arguments: &[&str]) -> Result<String> {
        output_of(self.operator_command(node, arguments)).await
    }

    /// Returns `true` if `squall restart` holds new actions after seconds. Under load, a node may never be idle otherwise.
    fn restarts_soon(&self) -> bool;

    /// Returns `true` if the installation ends with the run. A restore brings back timers that the workloads have removed.
    fn is_disposable(&self) -> bool;

    /// Starts hosts on which the nodes can run scripts. They stay until the installation is dropped.
    async fn start_ssh_hosts(&mut self) -> Result<()>;

    /// Returns those hosts, once they have been started.
    fn ssh_hosts(&self) -> Option<&SshHosts>;

    /// Returns `true` if there is a place for a stray node.
    fn has_spare_host(&self) -> bool;

    /// Starts a further node that has the same servers, but no peers.
    async fn start_stray_node(&mut self) -> Result<()>;

    /// Waits until that node has exited. It is an error unless it was refused.
    async fn until_stray_node_is_refused(&mut self) -> Result<()>;

    /// Runs `rabbitmqctl ARGUMENTS` for the first broker, and returns its output.
    async fn control_broker(&mut self, arguments: &[&str]) -> Result<String>;

    async fn break_server(&mut self, server: Server, fault: ServerFault) -> Result<()>;

    /// Ends the fault of a server, and returns once it runs.
    async fn repair_server(&mut self, server: Server) -> Result<()>;

    /// Returns the log of each node and SSH host since the run began, by its name.
    async fn logs(&mut self) -> Result<Vec<(String, String)>>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Server {
    Mongodb,
    Rabbitmq,
    Postgresql,
    Redis,
    Zookeeper,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServerFault {
    /// The server is killed and started again. If there are several, it is the one that the others follow.
    Kill,
    /// The server is stopped in order, so it tells its clients, and started again.
    Stop,
    /// The server stands still and continues.
    Pause,
    /// Another server takes the lead.
    StepDown,
    /// PostgreSQL's primary is lost with its data, and a standby is promoted.
    Failover,
}

impl Server {
    pub const fn faults(self) -> &'static [ServerFault] {
        match self {
            Self::Mongodb => &[ServerFault::Kill, ServerFault::Pause, ServerFault::StepDown],
            _ => &[ServerFault::Kill, ServerFault::Stop, ServerFault::Pause],
        }
    }
}

/// Runs a command, and returns its stdout. Fails if it exits with an error.
pub async fn output_of(command: Command) -> Result<String> {
    let shown = format!("{command:?}");
    let output =
        tokio::time::timeout(COMMAND_TIMEOUT, tokio::process::Command::from(command).kill_on_drop(true).output()).await;
    let output = output.with_context(|| format!("{shown} didn't end within {COMMAND_TIMEOUT:?}"))??;
    let stdout = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "{shown}: {stdout}{}", String::from_utf8_lossy(&output.stderr));
    Ok(stdout.into_owned())
}

/// Waits until a node is ready; at the latest until `end`, and then returns `false`. Starts its process if that has ended,
/// as systemd does.
pub async fn becomes_ready(installation: &mut dyn Installation, node: usize, end: Instant) -> bool {
    let api = Api::anonymous(&installation.nodes()[node].base);
    loop {
        let health = tokio::time::timeout(CHECK_TIMEOUT, api.health("ready")).await;
        if matches!(health, Ok(Ok(reply)) if reply.status == 200) {
            return true;
        }
        if Instant::now() > end {
            return false;
        }
        // An error may pass, so it counts only if the node never becomes ready.
        let _ = installation.start(node).await;
        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
