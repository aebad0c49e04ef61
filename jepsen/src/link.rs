//! A node's connection to the others: a network namespace on this machine, in which packets can be dropped.
//!
//! Nodes in namespaces and booted hosts both have one, so the faults of the network are the same for both.

use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, bail, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Link {
    pub namespace: String,
    pub address: String,
    /// The end of the node's cable outside of the namespace, which is a port of `bridge`.
    pub uplink: String,
    pub bridge: String,
}

/// Runs a program and returns its output. A failure is an error.
pub fn run(program: &str, arguments: &[&str]) -> Result<String> {
    let output = Command::new(program).args(arguments).output().with_context(|| format!("can't run {program}"))?;
    if !output.status.success() {
        bail!("{program} {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs `ip` with these arguments, which are separated by spaces.
pub fn ip(arguments: &str) -> Result<String> {
    run("ip", &arguments.split(' ').collect::<Vec<_>>())
}

impl Link {
    /// Creates the namespace, and connects it to the bridge.
    pub fn create_namespace(&self) -> Result<()> {
        let Self { namespace, address, uplink, bridge } = self;
        // With the same hardware address after a reboot, the others needn't look it up again.
        let [a, b, c, d] = address.parse::<Ipv4Addr>()?.octets();
        let hardware = format!("02:01:{a:02x}:{b:02x}:{c:02x}:{d:02x}");
        ip(&format!("netns add {namespace}"))?;
        ip(&format!("link add {uplink} type veth peer name eth0 address {hardware} netns {namespace}"))?;
        ip(&format!("link set {uplink} master {bridge} up"))?;
        ip(&format!("-n {namespace} link set lo up"))?;
        ip(&format!("-n {namespace} addr add {address}/24 dev eth0"))?;
        ip(&format!("-n {namespace} link set eth0 up")).map(drop)
    }

    /// Removes the namespace, with all that runs in it.
    pub fn remove_namespace(&self) {
        self.power_off();
        // Open sockets would keep the namespace and its cable for a while. Either may be gone already.
        let _ = ip(&format!("link del {}", self.uplink));
        let _ = ip(&format!("netns del {}", self.namespace));
    }

    /// Pulls the cable.
    pub fn unplug(&self) -> Result<()> {
        ip(&format!("link set {} down", self.uplink)).map(drop)
    }

    /// Returns a command that runs in the node's namespace.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.namespace]).arg(program);
        command
    }

    /// Drops all packets from these addresses to the node.
    pub fn drop_incoming(&self, from: &[String]) -> Result<()> {
        self.filter("cut", &[("input", format!("ip saddr {{ {} }}", from.join(", ")))])
    }

    /// Drops all packets that this TCP port of any other host sends to the node.
    pub fn drop_from_port(&self, port: u16) -> Result<()> {
        self.filter("cut", &[("input", format!("tcp sport {port}"))])
    }

    /// Like [`drop_from_port`](Self::drop_from_port), but keeps the connections that are open.
    pub fn drop_new_connections_to_port(&self, port: u16) -> Result<()> {
        self.filter("cut", &[("input", format!("tcp sport {port} tcp flags & syn == syn"))])
    }

    /// Drops this percentage of the packets that the node receives and sends.
    pub fn lose(&self, percent: u8) -> Result<()> {
        let chance = format!("numgen random mod 100 < {percent}");
        self.filter("loss", &[("input", chance.clone()), ("output", chance)])
    }

    /// Removes what [`drop_incoming`](Self::drop_incoming) did.
    pub fn heal(&self) {
        self.remove("cut");
    }

    /// Removes what [`lose`](Self::lose) did.
    pub fn stop_loss(&self) {
        self.remove("loss");
    }

    /// Drops the packets to which the conditions apply, besides those that the table drops already. Each condition has the
    /// hook at which it is checked.
    fn filter(&self, table: &str, conditions: &[(&str, String)]) -> Result<()> {
        let mut rules = format!("table ip {table} {{\n");
        for (hook, condition) in conditions {
            // A node reaches itself through the loopback interface, also at its own address.
            let interface = if *hook == "input" { "iifname" } else { "oifname" };
            rules += &format!(
                "  chain {hook} {{\n    type filter hook {hook} priority 0;\n    {interface} != \"lo\" {condition} drop\n  }}\n"
            );
        }
        rules += "}\n";
        let file = std::env::temp_dir().join(format!("{}-{table}.nft", self.namespace));
        std::fs::write(&file, rules)?;
        let loaded = run("ip", &["netns", "exec", &self.namespace, "nft", "-f", &file.to_string_lossy()]);
        std::fs::remove_file(&file)?;
        loaded.map(drop)
    }

    fn remove(&self, table: &str) {
        // There may be none, so errors are ignored.
        let _ = run("ip", &["netns", "exec", &self.namespace, "nft", "delete", "table", "ip", table]);
    }

    /// Returns the ids of all processes in the namespace.
    pub fn processes(&self) -> Vec<Pid> {
        let pids = ip(&format!("netns pids {}", self.namespace)).unwrap_or_default();
        pids.lines().filter_map(|line| line.trim().parse().ok()).map(Pid::from_raw).collect()
    }

    /// Returns the ids of the node's own process, without those of its actions and sensors. It is an error if it doesn't
    /// run.
    pub fn node_processes(&self) -> Result<Vec<Pid>> {
        let is_node = |pid: &Pid| {
            let program = std::fs::read_link(format!("/proc/{pid}/exe")).unwrap_or_default();
            let name = program.file_name().unwrap_or_default().to_string_lossy().into_owned();
            // The name of a program that was replaced ends in " (deleted)".
            name.split(' ').next() == Some("squall")
        };
        let found: Vec<Pid> = self.processes().into_iter().filter(is_node).collect();
        ensure!(!found.is_empty(), "no node runs in {}", self.namespace);
        Ok(found)
    }

    /// Returns `true` if the node has this file in its memory.
    pub fn has_mapped(&self, file: &Path) -> Result<bool> {
        let file = file.to_string_lossy();
        let maps = |pid: &Pid| std::fs::read_to_string(format!("/proc/{pid}/maps")).unwrap_or_default();
        Ok(self.node_processes()?.iter().any(|pid| maps(pid).contains(&*file)))
    }

    /// Kills everything in the namespace at once, like a power failure.
    pub fn power_off(&self) {
        // Processes may start others meanwhile.
        for _ in 0..3 {
            signal_all(&self.processes(), Signal::SIGKILL);
        }
    }

    /// Sends a signal to the node's own process.
    pub fn signal_node(&self, signal: Signal) -> Result<()> {
        signal_all(&self.node_processes()?, signal);
        Ok(())
    }
}

pub fn signal_all(processes: &[Pid], signal: Signal) {
    for pid in processes {
        // The process may have ended.
        let _ = kill(*pid, signal);
    }
}
