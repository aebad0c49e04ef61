//! The node under measurement.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;

pub const PASSWORD: &str = "bench-password";
const QUIET_PERIOD: Duration = Duration::from_secs(1);

/// A running `squall dev`, killed when dropped.
pub struct Server {
    child: Child,
    pub authority: String,
    /// Time from the start of the process until `/healthz/ready` succeeds.
    pub start_time: Duration,
}

impl Server {
    pub async fn start_with(bin_dir: &Path, data_dir: &Path, environment: &[(&str, &str)]) -> Result<Self> {
        let addresses = data_dir.join("addresses.json");
        let _ = std::fs::remove_file(&addresses);
        let log = std::fs::File::options().create(true).append(true).open(data_dir.join("node.log"))?;
        let begin = Instant::now();
        let mut command = Command::new(bin_dir.join("squall"));
        // The node would take them for unknown settings.
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("SQUALL_BENCH")) {
            command.env_remove(name);
        }
        let mut child = command
            .args(["dev", "--listen", "127.0.0.1:0", "--log-level", "warn", "--data-dir"])
            .arg(data_dir)
            .env("SQUALL_ADMIN_PASSWORD", PASSWORD)
            // Nothing may be installed during a measurement.
            .env("SQUALL_CONTENT__BASE_REQUIREMENTS", "[]")
            .envs(environment.iter().copied())
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .with_context(|| format!("can't start {}/squall", bin_dir.display()))?;
        loop {
            if let Some(status) = child.try_wait()? {
                bail!("the node ended with {status}; see {}", data_dir.join("node.log").display());
            }
            let written = std::fs::read_to_string(&addresses).ok();
            let parsed = written.and_then(|text| serde_json::from_str::<Value>(&text).ok());
            if let Some(address) = parsed.as_ref().and_then(|value| value["combined"].as_str()) {
                let start_time = begin.elapsed();
                return Ok(Self { child, authority: address.to_owned(), start_time });
            }
            if begin.elapsed() > Duration::from_secs(30) {
                bail!("the node isn't ready within 30 s");
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Returns the processor time that the node has taken so far, without that of its child processes.
    pub fn cpu_time(&self) -> Duration {
        let stat = std::fs::read_to_string(format!("/proc/{}/stat", self.child.id())).unwrap_or_default();
        // The name of the program may contain spaces. Times of user and system are the 12th and 13th field behind it, in
        // hundredths of a second.
        let fields = stat.rsplit(')').next().unwrap_or_default().split_whitespace();
        let hundredths: u64 = fields.skip(11).take(2).filter_map(|field| field.parse::<u64>().ok()).sum();
        Duration::from_millis(10 * hundredths)
    }

    /// Returns the milliseconds of processor time for each of `count` executions since [`Self::cpu_time`] was `before`.
    pub fn cpu_millis_each(&self, before: Duration, count: u64) -> f64 {
        self.cpu_time().saturating_sub(before).as_secs_f64() * 1e3 / count as f64
    }

    /// Waits until the node uses hardly any CPU time.
    pub async fn wait_until_quiet(&self, timeout: Duration) -> Result<()> {
        let deadline = Instant::now() + timeout;
        loop {
            let before = self.cpu_time();
            tokio::time::sleep(QUIET_PERIOD).await;
            if self.cpu_time().saturating_sub(before) < QUIET_PERIOD / 10 {
                return Ok(());
            }
            ensure!(Instant::now() < deadline, "the node is still busy after {timeout:?}");
        }
    }

    /// Returns the resident memory in MB (10⁶ bytes).
    pub fn resident_mb(&self) -> f64 {
        self.status_mb("VmRSS:")
    }

    /// Returns the resident memory without mapped files, such as the program.
    pub fn anonymous_mb(&self) -> f64 {
        self.status_mb("RssAnon:")
    }

    /// Returns the most that [`Self::resident_mb`] has been.
    pub fn peak_mb(&self) -> f64 {
        self.status_mb("VmHWM:")
    }

    fn status_mb(&self, name: &str) -> f64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap_or_default();
        let line = status.lines().find(|line| line.starts_with(name));
        let kib: f64 = line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok()).unwrap_or(0.0);
        kib * 1024.0 / 1e6
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
