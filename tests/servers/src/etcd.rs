//! An etcd cluster, as Patroni uses it.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::binaries;
use crate::ports::free_ports;
use crate::process::{Process, listens};

const VARIABLE: &str = "SQUALL_TEST_BIN_ETCD";

#[derive(Debug)]
pub struct Etcd {
    pub process: Process,
    /// `host:port` of `/health`.
    pub address: String,
}

impl Etcd {
    /// Returns `false`, and the test is skipped, if etcd isn't installed.
    pub fn is_installed() -> bool {
        binaries::is_installed(VARIABLE, "etcd", &[])
    }

    /// Starts the members without waiting for a leader. Only their health checks listen on `bind`.
    pub fn start_cluster(dir: &Path, size: usize, bind: &str) -> Result<Vec<Self>> {
        let ports = Vec::from_iter((0..size).map(|_| free_ports::<3>()));
        let local = |port: u16| format!("http://127.0.0.1:{port}");
        let peers = Vec::from_iter(ports.iter().map(|[peer, ..]| format!("{peer}={}", local(*peer)))).join(",");
        let start = |[peer, client, health]: [u16; 3]| {
            let (dir, address) = (dir.join(peer.to_string()), format!("{bind}:{health}"));
            fs::create_dir_all(&dir)?;
            let mut command = Command::new(binaries::find(VARIABLE, "etcd", &[])?);
            command
                .args(["--name", &peer.to_string(), "--initial-cluster", &peers, "--data-dir"])
                .arg(dir.join("data"));
            command.args(["--listen-peer-urls", &local(peer), "--initial-advertise-peer-urls", &local(peer)]);
            command.args(["--listen-client-urls", &local(client), "--advertise-client-urls", &local(client)]);
            command.args(["--listen-metrics-urls", &format!("http://{address}")]);
            let mut process = Process::new("etcd", &dir);
            process.start(&mut command, Duration::from_secs(60), || Ok(listens(peer)))?;
            Ok(Self { process, address })
        };
        ports.into_iter().map(start).collect()
    }
}
