//! The cluster that `jepsen/lab/install.sh` has installed on booted hosts of this machine: three with a node, MongoDB and
//! RabbitMQ each, and a fourth one with PostgreSQL.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use futures::future::try_join_all;
use model::{Clock, SystemClock};
use nix::sys::signal::Signal;
use tokio::process::Command;
use tokio::task::block_in_place;

use super::{Installation, NodePlace, Server, ServerFault};
use crate::link::Link;
use crate::test_cluster::Balancer;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/lab/lab.sh");
const NODES: usize = 3;
/// Number of the host with PostgreSQL.
const POSTGRESQL_HOST: usize = 4;

pub struct Hosts {
    balancer: Balancer,
    password: String,
    /// Directory of the lab on this machine.
    dir: PathBuf,
    shared: PathBuf,
    is_off: [bool; NODES],
    /// Hosts with a broken server, whose number counts from 1.
    broken: Vec<(Server, usize)>,
    /// Number of faults of brokers so far. They strike one host after the other, so the leading one is hit, too.
    server_faults: usize,
    /// Unix time at which this value was created.
    attached_at: i64,
}

/// Runs a command of the lab's script and returns its output.
async fn lab(arguments: &[&str]) -> Result<String> {
    let output = Command::new(SCRIPT).args(arguments).output().await.context("can't run the lab's script")?;
    if !output.status.success() {
        bail!("lab.sh {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
    }
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

async fn on_host(number: usize, command: &str) -> Result<String> {
    lab(&["ssh", &number.to_string(), command]).await
}

/// Returns the arguments as words of a shell command. None may contain a single quote.
fn quoted(arguments: &[&str]) -> String {
    arguments.iter().map(|argument| format!("'{argument}'")).collect::<Vec<_>>().join(" ")
}

fn place(node: usize) -> NodePlace {
    let (number, address) = (node + 1, format!("10.231.0.{}", node + 11));
    NodePlace {
        name: format!("n{number}"),
        base: format!("http://{address}:8080"),
        link: Link {
            namespace: format!("squall-lab-{number}"),
            address,
            uplink: format!("lab{number}"),
            bridge: "squall-lab".to_owned(),
        },
    }
}

const fn service(server: Server) -> &'static str {
    match server {
        Server::Mongodb => "mongod",
        Server::Rabbitmq => "rabbitmq-server",
        Server::Postgresql => "postgresql@*",
        Server::Redis => "redis-server",
        Server::Zookeeper => "zookeeper",
    }
}

impl Hosts {
    /// Uses the installed cluster. It continues to run afterwards.
    pub async fn attach() -> Result<Self> {
        let dir = PathBuf::from(lab(&["dir"]).await?);
        let shared = dir.join("shared");
        tokio::fs::create_dir_all(shared.join("packs")).await?;
        let password = on_host(1, "cat /var/lib/squall/admin-password").await?;
        let nodes = (0..NODES).map(place).map(|node| (node.name, node.base));
        let balancer = Balancer::start_before(&nodes.collect::<Vec<_>>(), &dir).await?;
        Ok(Self {
            balancer: balancer.context("the load balancer is missing")?,
            password,
            dir,
            shared,
            is_off: [false; NODES],
            broken: Vec::new(),
            server_faults: 0,
            attached_at: SystemClock.now().as_micros() / 1_000_000,
        })
    }

    /// Copies the first host's `squall` to the lab's directory, and returns the copy's path.
    pub async fn program() -> Result<PathBuf> {
        let copy = PathBuf::from(lab(&["dir"]).await?).join("shared/squall");
        on_host(1, &format!("install \"$(command -v squall)\" '{}'", copy.display())).await?;
        Ok(copy)
    }

    /// Runs a command on a host. If the host is off, its servers are, too, and start with it.
    async fn control_server(&self, host: usize, command: &str) -> Result<()> {
        let is_off = self.is_off.get(host - 1).is_some_and(|is_off| *is_off);
        if is_off { Ok(()) } else { on_host(host, command).await.map(drop) }
    }
}

#[async_trait]
impl Installation for Hosts {
    fn nodes(&self) -> Vec<NodePlace> {
        (0..NODES).map(place).collect()
    }

    fn balancer(&self) -> &str {
        &self.balancer.base
    }

    fn password(&self) -> &str {
        &self.password
    }

    fn shared(&self) -> &Path {
        &self.shared
    }

    fn small_disk(&self, node: usize) -> Option<PathBuf> {
        Some(self.dir.join("hosts").join((node + 1).to_string()).join("data"))
    }

    /// All hosts show this machine's clock.
    fn clock_setting(&self, _node: usize) -> Option<PathBuf> {
        None
    }

    fn servers(&self) -> Vec<Server> {
        vec![Server::Mongodb, Server::Rabbitmq, Server::Postgresql]
    }

    fn has_standbys(&self) -> bool {
        false
    }

    async fn primary_host(&mut self) -> Result<Option<usize>> {
        // The lines of the log begin with their time.
        let command = "grep 'Election succeeded' /var/log/mongodb/mongod.log | tail -n 1";
        let elections = try_join_all((1..=NODES).map(|host| on_host(host, command))).await?;
        Ok((0..NODES).max_by_key(|node| &elections[*node]))
    }

    /// Packages are upgraded by the playbook.
    fn upgrade(&mut self) {}

    async fn start(&mut self, node: usize) -> Result<()> {
        if std::mem::take(&mut self.is_off[node]) {
            lab(&["on", &(node + 1).to_string()]).await?;
        }
        on_host(node + 1, "systemctl start --no-block squall").await.map(drop)
    }

    async fn stop(&mut self, node: usize) -> Result<()> {
        on_host(node + 1, "systemctl stop squall").await.map(drop)
    }

    async fn kill(&mut self, node: usize) -> Result<()> {
        block_in_place(|| place(node).link.signal_node(Signal::SIGKILL))
    }

    async fn power_off(&mut self, node: usize) -> Result<()> {
        self.is_off[node] = true;
        lab(&["off", &(node + 1).to_string()]).await.map(drop)
    }

    /// The host of PostgreSQL stays on.
    async fn black_out(&mut self) -> Result<()> {
        self.is_off = [true; NODES];
        try_join_all((1..=NODES).map(|host| async move { lab(&["off", &host.to_string()]).await })).await.map(drop)
    }

    async fn boot(&mut self, missing: Option<usize>) -> Result<()> {
        let hosts = Vec::from_iter((0..NODES).filter(|node| Some(*node) != missing && self.is_off[*node]));
        hosts.iter().for_each(|node| self.is_off[*node] = false);
        let boots = hosts.into_iter().map(|node| async move { lab(&["on", &(node + 1).to_string()]).await });
        try_join_all(boots).await.map(drop)
    }

    async fn forget_group(&mut self, node: usize) -> Result<()> {
        let data = self.small_disk(node).context("the host has no data")?;
        tokio::fs::remove_dir_all(data.join("raft")).await.context("the node has no log")
    }

    fn operator_command(&self, node: usize, arguments: &[&str]) -> std::process::Command {
        let mut command = std::process::Command::new(SCRIPT);
        command.args(["ssh", &(node + 1).to_string(), &format!("squall {}", quoted(arguments))]);
        command
    }

    fn restarts_soon(&self) -> bool {
        false
    }

    fn is_disposable(&self) -> bool {
        false
    }

    async fn start_ssh_hosts(&mut self) -> Result<()> {
        bail!("the workload fleet runs only in namespaces")
    }

    fn ssh_hosts(&self) -> Option<&crate::test_cluster::SshHosts> {
        None
    }

    fn has_spare_host(&self) -> bool {
        false
    }

    async fn start_stray_node(&mut self) -> Result<()> {
        bail!("there is no host for a stray node")
    }

    async fn until_stray_node_is_refused(&mut self) -> Result<()> {
        bail!("there is no host for a stray node")
    }

    async fn control_broker(&mut self, arguments: &[&str]) -> Result<String> {
        // After a power failure, this waits for the broker.
        on_host(1, &format!("systemctl start rabbitmq-server && rabbitmqctl -q {}", quoted(arguments))).await
    }

    async fn break_server(&mut self, server: Server, fault: ServerFault) -> Result<()> {
        let host = match server {
            Server::Postgresql => POSTGRESQL_HOST,
            Server::Mongodb => self.primary_host().await?.context("MongoDB has no primary")? + 1,
            _ => {
                self.server_faults += 1;
                self.server_faults % NODES + 1
            }
        };
        self.broken.push((server, host));
        let command = match fault {
            ServerFault::Kill => "kill --signal=KILL",
            ServerFault::Pause => "kill --signal=STOP",
            // A primary that is stopped in order steps down first.
            ServerFault::Stop | ServerFault::StepDown => "stop",
            ServerFault::Failover => bail!("PostgreSQL has no standby"),
        };
        self.control_server(host, &format!("systemctl {command} '{}'", service(server))).await
    }

    async fn repair_server(&mut self, server: Server) -> Result<()> {
        while let Some(at) = self.broken.iter().position(|(broken, _)| *broken == server) {
            let (_, host) = self.broken.swap_remove(at);
            let service = service(server);
            let unit = service.split('@').next().unwrap_or(service);
            let command = format!("systemctl kill --signal=CONT '{service}'; systemctl restart '{unit}'");
            self.control_server(host, &command).await?;
        }
        Ok(())
    }

    async fn logs(&mut self) -> Result<Vec<(String, String)>> {
        let command = format!("journalctl --unit squall --since @{} --output cat --no-pager", self.attached_at);
        let mut logs = Vec::new();
        for node in 0..NODES {
            logs.push((place(node).name, on_host(node + 1, &command).await?));
        }
        Ok(logs)
    }
}
