//! The work whose cost is counted.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use bytes::Bytes;
use clap::ValueEnum;
use e2e::Api;
use http::Method;
use jepsen::test_cluster::TestCluster;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::counters::{Counter, Counts, Reading, raft_entries, raft_packet_rate};
use super::lab::RETRY_TIMEOUT;
use crate::client::Client;
use crate::cluster::number;
use crate::load::{concurrently, succeeded, wait_for};
use crate::packs;

const CONNECTIONS_PER_NODE: usize = 16;
/// Executions that wait for a permit while another policy is edited.
const WAITERS: usize = 300;
/// Time over which idle rates are counted.
const IDLE_INTERVAL: Duration = Duration::from_secs(10);
/// Interval between checks for completion. Long, because they count as requests to MongoDB.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time without a Raft entry after which the nodes have reacted to a change, and the longest wait for that.
const QUIET_INTERVAL: Duration = Duration::from_secs(3);
const SETTLE_TIMEOUT: Duration = Duration::from_secs(120);
const EXECUTIONS: &str = "/api/v1/executions";

/// The workloads, in the order in which they run. The last two leave a subscription and waiters behind.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Workload {
    /// A second without work.
    Raft,
    Noop,
    Webhook,
    /// A webhook on a single connection, so that few writes can share a commit.
    SerialWebhook,
    /// A task of a workflow of ten.
    Workflow,
    /// A noop under a concurrency policy.
    Policy,
    /// A noop while one client reads the event stream.
    Listener,
    PolicyEdit,
}

pub fn write_packs(dir: &Path) -> Result<()> {
    packs::write_flows(dir)?;
    let actions = [("limited", "noop"), ("unrelated", "noop"), ("blocked", "local-shell-cmd")];
    let file = |(name, runner)| (format!("actions/{name}.yaml"), format!("name: {name}\nrunner_type: {runner}\n"));
    packs::write(dir, "scale", &actions.map(file))
}

fn policy(action: &str, threshold: usize) -> Value {
    json!({
        "name": action, "pack": "default", "enabled": true, "resource_ref": format!("scale.{action}"),
        "policy_type": "action.concurrency", "parameters": {"threshold": threshold},
    })
}

/// Requests of which each leads to one execution of `action`.
struct Load {
    path: String,
    body: Value,
    action: &'static str,
    requests: usize,
    connections: usize,
    /// Number of tasks among which the cost of a request is divided.
    tasks: usize,
}

/// Runs workloads on a cluster.
pub struct Driver<'a> {
    lab: &'a TestCluster,
    nodes: Vec<Api>,
    client: Client,
    /// Counts per second without work.
    idle: Counts,
}

impl<'a> Driver<'a> {
    /// Registers the packs and measures the idle rates.
    pub async fn new(lab: &'a TestCluster) -> Result<Self> {
        let admin = lab.admin(0).await;
        let nodes = lab.bases().iter().map(|base| admin.at(base)).collect();
        let mut client = Client::connect(&admin).await?;
        client.retry_timeout = RETRY_TIMEOUT;
        client.post("/api/v1/packs/register", &json!({"packs": ["flows", "scale"], "types": ["actions"]})).await?;
        let mut driver = Self { lab, nodes, client, idle: Counts::new() };
        driver.settle().await?;
        let before = driver.read().await?;
        sleep(IDLE_INTERVAL).await;
        let after = driver.read().await?;
        driver.idle = after.since(&before, &Counts::new(), (after.at - before.at).as_secs_f64());
        Ok(driver)
    }

    pub async fn measure(&mut self, workload: Workload) -> Result<Counts> {
        let count = number("SQUALL_BENCH_EXECUTIONS", 2_400).max(100);
        let load = match workload {
            Workload::Raft => {
                let mut counts = self.idle.clone();
                counts.insert(Counter::RaftPackets, raft_packet_rate(self.lab, IDLE_INTERVAL / 2).await?);
                return Ok(counts);
            }
            Workload::Noop => self.executions("core.noop", count),
            Workload::Webhook => self.webhooks("concurrent", count).await?,
            Workload::SerialWebhook => Load { connections: 1, ..self.webhooks("serial", count / 10).await? },
            Workload::Workflow => Load { tasks: 10, ..self.executions("flows.ten", count / 20) },
            Workload::Policy => {
                self.client.post("/api/v1/policies", &policy("limited", number("SQUALL_BENCH_THRESHOLD", 10))).await?;
                self.executions("scale.limited", count / 4)
            }
            Workload::Listener => {
                let load = self.executions("core.noop", count / 2);
                let mut listener = Client::connect(&self.nodes[0]).await?;
                listener.retry_timeout = RETRY_TIMEOUT;
                return tokio::select! {
                    counts = self.cost(&load) => counts,
                    bytes = listener.drain("/stream/v1/stream") => bail!("the stream ended after {} bytes", bytes?),
                };
            }
            Workload::PolicyEdit => return self.edit_policy().await,
        };
        self.cost(&load).await
    }

    fn executions(&self, action: &'static str, requests: usize) -> Load {
        let connections = self.nodes.len() * CONNECTIONS_PER_NODE;
        Load { path: EXECUTIONS.to_owned(), body: json!({"action": action}), action, requests, connections, tasks: 1 }
    }

    /// Creates a rule, and returns calls of its webhook.
    async fn webhooks(&mut self, name: &str, requests: usize) -> Result<Load> {
        let rule = json!({
            "name": name, "pack": "default", "enabled": true, "action": {"ref": "core.noop"},
            "trigger": {"type": "core.st2.webhook", "parameters": {"url": name}},
        });
        self.client.post("/api/v1/rules", &rule).await?;
        self.settle().await?;
        Ok(Load { path: format!("/api/v1/webhooks/{name}"), ..self.executions("core.noop", requests) })
    }

    async fn cost(&mut self, load: &Load) -> Result<Counts> {
        // Fills the caches of each node.
        let warm_up = self.nodes.len() * 2;
        let done = succeeded(&mut self.client, load.action).await? + warm_up as u64;
        self.send(load, warm_up).await?;
        wait_for(&mut self.client, load.action, done, POLL_INTERVAL).await?;
        let before = self.read().await?;
        self.send(load, load.requests).await?;
        wait_for(&mut self.client, load.action, done + load.requests as u64, POLL_INTERVAL).await?;
        // Follow-ups, such as the release of a permit, come after the completed status.
        sleep(POLL_INTERVAL).await;
        Ok(self.read().await?.since(&before, &self.idle, (load.requests * load.tasks) as f64))
    }

    async fn send(&self, load: &Load, requests: usize) -> Result<()> {
        let (connections, body) = (load.connections.min(requests), Bytes::from(load.body.to_string()));
        let sending = concurrently(&self.nodes, connections, |number, mut client| {
            let (path, body) = (load.path.clone(), body.clone());
            client.retry_timeout = RETRY_TIMEOUT;
            async move {
                for _ in (number..requests).step_by(connections) {
                    client.call(Method::POST, &path, body.clone()).await?;
                }
                anyhow::Ok(())
            }
        });
        sending.await.map(drop)
    }

    async fn edit_policy(&mut self) -> Result<Counts> {
        for action in ["blocked", "unrelated"] {
            self.client.post("/api/v1/policies", &policy(action, 1)).await?;
        }
        self.settle().await?;
        let mut load = self.executions("scale.blocked", WAITERS + 1);
        load.body["parameters"] = json!({"cmd": "sleep 900", "timeout": 900, "cwd": "/"});
        self.send(&load, load.requests).await?;
        let (began, waiting) = (Instant::now(), format!("{EXECUTIONS}?action=scale.blocked&status=delayed&limit=1"));
        while self.client.total(&waiting).await? < WAITERS as u64 {
            ensure!(began.elapsed() < SETTLE_TIMEOUT, "the executions don't wait for the permit");
            sleep(POLL_INTERVAL).await;
        }
        self.settle().await?;
        let before = self.read().await?;
        self.client.call(Method::PUT, "/api/v1/policies/default.unrelated", policy("unrelated", 2).to_string()).await?;
        self.settle().await?;
        Ok(self.read().await?.since(&before, &Counts::new(), 1.0))
    }

    /// Waits until the Raft log has stopped growing.
    async fn settle(&self) -> Result<()> {
        let began = Instant::now();
        while began.elapsed() < SETTLE_TIMEOUT {
            let before = raft_entries(&self.nodes[0]).await?;
            sleep(QUIET_INTERVAL).await;
            if raft_entries(&self.nodes[0]).await? <= before {
                return Ok(());
            }
        }
        println!("warning: the Raft log keeps growing without work, so the next counts are too high");
        Ok(())
    }

    async fn read(&self) -> Result<Reading> {
        Reading::take(self.lab, &self.nodes[0]).await
    }
}
