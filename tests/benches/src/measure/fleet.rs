//! Five commands on a fleet behind one jump host, beside `ssh` and Ansible; and the cost of a long `known_hosts`.
//!
//! Each tool starts without connections, and finishes a command on all hosts before it begins the next.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::repo;
use serde_json::json;
use test_support::sshd::Sshd;
use tokio::process::Command;

use super::Bench;
use crate::client::Client;
use crate::load::one;
use crate::server::Server;
use crate::target;

const HOSTS: usize = if cfg!(debug_assertions) { 12 } else { 200 };
const SERVERS: usize = 4;
const COMMANDS: usize = 5;
const MAX_PARALLEL: usize = 50;
const MAX_RATIO_TO_SSH: f64 = 1.2;
const KNOWN_HOSTS: usize = 10_000;
const POLL_INTERVAL: Duration = Duration::from_millis(50);
const TOOL_TIMEOUT: Duration = Duration::from_secs(900);
const FILES: [(&str, &str); 3] = [
    ("actions/five.yaml", include_str!("../../packs/fleet/five.yaml")),
    ("actions/workflows/five.yaml", include_str!("../../packs/fleet/workflow.yaml")),
    ("playbook.yaml", include_str!("../../packs/fleet/playbook.yaml")),
];

struct Fleet {
    gate: Sshd,
    servers: Vec<Sshd>,
    hosts: Vec<String>,
}

pub async fn run(bench: &Bench) -> Result<()> {
    let count = std::env::var("SQUALL_BENCH_HOSTS").map_or(Ok(HOSTS), |count| count.parse())?;
    let fleet = Fleet::start(count)?;
    let pack = bench.packs().join("fleet");
    crate::packs::write(&bench.packs(), "fleet", &FILES)?;
    repo::write(&pack, "pack.yaml", &repo::manifest("fleet", "1.0.0", "edition: 2\n"))?;
    let (server, mut client) = fleet.start_node(bench).await?;
    super::register(&mut client, "fleet").await?;
    let request = json!({"action": "fleet.five", "parameters": {"hosts": fleet.hosts.join(",")}});
    let ours = fleet.measure("Squall", async { one(&mut client, &request, POLL_INTERVAL).await.map(drop) }).await?;
    drop(server);

    let ssh = fleet.measure("ssh", fleet.with_ssh()).await;
    fleet.close_masters().await;
    let ratio = ours / ssh?;
    println!("fleet, Squall against ssh: {ratio:.2} times");
    if finish(Command::new("ansible-playbook").arg("--version")).await.is_ok() {
        let ansible = fleet.measure("Ansible", fleet.with_ansible(&pack.join("playbook.yaml"))).await;
        fleet.close_masters().await;
        println!("fleet, Squall against Ansible: {:.2} times", ours / ansible?);
    } else {
        println!("fleet: Ansible is left out, because ansible-playbook isn't on the PATH");
    }
    known_hosts(bench, &fleet).await?;
    target::require(
        cfg!(debug_assertions) || ratio <= MAX_RATIO_TO_SSH,
        format!("Squall took more than {MAX_RATIO_TO_SSH} times as long as ssh"),
    )?;
    Ok(())
}

/// Compares the node's CPU time for new logins with a short and a long file. The first reading of the file counts.
async fn known_hosts(bench: &Bench, fleet: &Fleet) -> Result<()> {
    let (server, mut client) = fleet.start_node(bench).await?;
    let hosts = &fleet.hosts[..fleet.hosts.len().min(MAX_PARALLEL)];
    let request = json!({"action": "core.remote", "parameters": {"hosts": hosts.join(","), "cmd": "uname"}});
    let mut cpu_millis = async |rounds: u64| {
        let before = server.cpu_time();
        for _ in 0..rounds {
            one(&mut client, &request, POLL_INTERVAL).await?;
        }
        anyhow::Ok(server.cpu_millis_each(before, rounds))
    };
    cpu_millis(1).await?;
    let short = cpu_millis(3).await?;
    let (file, key) = (fleet.gate.at("known_hosts"), std::fs::read_to_string(fleet.gate.at("host.pub"))?);
    let others: String = (0..KNOWN_HOSTS).map(|number| format!("other{number}.example.test {key}")).collect();
    std::fs::write(&file, others + &std::fs::read_to_string(&file)?)?;
    let long = cpu_millis(3).await?;
    println!(
        "{} logins with {KNOWN_HOSTS} more known hosts: {:.2} times the node's CPU ({long:.0} ms against {short:.0} ms)",
        hosts.len(),
        long / short
    );
    finish(Command::new("ssh-keygen").args(["-q", "-H", "-f"]).arg(&file)).await?;
    let (first, later) = (cpu_millis(1).await?, cpu_millis(3).await?);
    println!(
        "with hashed names: {:.2} times for a host's first login, and {:.2} times later",
        first / short,
        later / short
    );
    finish(Command::new("ssh-keygen").args(["-q", "-R", "other0.example.test", "-f"]).arg(&file)).await?;
    println!("with hashed names, after the removal of one: {:.2} times", cpu_millis(1).await? / short);
    Ok(())
}

impl Fleet {
    /// Gives each host a loopback address of one of the servers.
    fn start(count: usize) -> Result<Self> {
        let gate = Sshd::jump_host().context("sshd isn't installed")?;
        let servers: Vec<Sshd> = (0..SERVERS).filter_map(|_| Sshd::listening("0.0.0.0")).collect();
        let entry = |address: &str, sshd: &Sshd| {
            std::fs::read_to_string(sshd.at("host.pub")).map(|key| format!("[{address}]:{} {key}", sshd.port))
        };
        // OpenSSH would choose a much slower key exchange than Squall's.
        let mut config = format!(
            "BatchMode yes\nKexAlgorithms curve25519-sha256\nUserKnownHostsFile {0}/known_hosts\n\
             ControlMaster auto\nControlPersist 300\nControlPath {0}/%n.socket\n{1}",
            gate.directory.path().display(),
            gate.host_block("gate")
        );
        let mut known = entry("127.0.0.1", &gate)?;
        let hosts: Vec<String> = (0..count).map(|number| format!("web{number}")).collect();
        for (number, (host, sshd)) in hosts.iter().zip(servers.iter().cycle()).enumerate() {
            let address = format!("127.1.{}.{}", number / 250, 1 + number % 250);
            config += &(sshd.host_block(host).replace("127.0.0.1", &address) + " ProxyJump gate\n");
            known += &entry(&address, sshd)?;
        }
        for (name, text) in [("ssh_config", config), ("known_hosts", known), ("hosts", hosts.join("\n"))] {
            std::fs::write(gate.at(name), text)?;
        }
        Ok(Self { gate, servers, hosts })
    }

    fn config(&self) -> PathBuf {
        self.gate.at("ssh_config")
    }

    async fn start_node(&self, bench: &Bench) -> Result<(Server, Client)> {
        let [config, known] = [self.config(), self.gate.at("known_hosts")].map(|file| file.display().to_string());
        bench.start_with(&[("SQUALL_SSH__CONFIG_FILE", &config), ("SQUALL_SSH__KNOWN_HOSTS", &known)]).await
    }

    /// Returns the seconds that a tool takes. Fails unless the servers have seen all commands.
    async fn measure(&self, tool: &str, work: impl Future<Output = Result<()>>) -> Result<f64> {
        let total = |count: fn(&Sshd) -> usize| self.servers.iter().map(count).sum::<usize>();
        let (commands, logins, jumps) = (total(Sshd::commands), total(Sshd::logins), self.gate.logins());
        let begin = Instant::now();
        work.await?;
        let seconds = begin.elapsed().as_secs_f64();
        let commands = total(Sshd::commands) - commands;
        ensure!(commands >= COMMANDS * self.hosts.len(), "{tool} ran only {commands} commands");
        println!(
            "fleet of {} hosts, {tool}: {seconds:.2} s, {commands} commands, {} logins, and {} at the jump host",
            self.hosts.len(),
            total(Sshd::logins) - logins,
            self.gate.logins() - jumps
        );
        Ok(seconds)
    }

    /// Runs `ssh` for each host, which `{}` stands for.
    async fn ssh_to_all(&self, arguments: &[&str]) -> Result<()> {
        let mut xargs = Command::new("xargs");
        xargs.args(["-I{}", "-P", &MAX_PARALLEL.to_string(), "-a"]).arg(self.gate.at("hosts"));
        finish(xargs.args(["ssh", "-F"]).arg(self.config()).args(arguments)).await
    }

    async fn ssh_to_gate(&self, arguments: &[&str]) -> Result<()> {
        finish(Command::new("ssh").arg("-F").arg(self.config()).args(arguments).arg("gate")).await
    }

    async fn with_ssh(&self) -> Result<()> {
        // Without a master for the jump host, the first hosts would all log in to it, and some would be dropped.
        self.ssh_to_gate(&["-fN"]).await?;
        for _ in 0..COMMANDS {
            self.ssh_to_all(&["{}", "uname"]).await?;
        }
        Ok(())
    }

    async fn with_ansible(&self, playbook: &Path) -> Result<()> {
        self.ssh_to_gate(&["-fN"]).await?;
        let mut ansible = Command::new("ansible-playbook");
        ansible.env("ANSIBLE_SSH_ARGS", format!("-F {}", self.config().display())).env("ANSIBLE_TIMEOUT", "60");
        finish(ansible.args(["--forks", &MAX_PARALLEL.to_string(), "-i"]).arg(self.gate.at("hosts")).arg(playbook))
            .await
    }

    /// Ignores failures, since a master that is left over ends with the jump host's.
    async fn close_masters(&self) {
        let _ = self.ssh_to_all(&["-O", "exit", "{}"]).await;
        let _ = self.ssh_to_gate(&["-O", "exit"]).await;
    }
}

async fn finish(command: &mut Command) -> Result<()> {
    // A master in the background would hold a pipe open.
    let log = tempfile::NamedTempFile::new()?;
    command.env("LC_ALL", "C.UTF-8").stdin(Stdio::null()).kill_on_drop(true);
    command.stdout(log.as_file().try_clone()?).stderr(log.as_file().try_clone()?);
    let status = tokio::time::timeout(TOOL_TIMEOUT, command.status()).await??;
    ensure!(status.success(), "{:?} ended with {status}: {}", command.as_std(), std::fs::read_to_string(log.path())?);
    Ok(())
}
