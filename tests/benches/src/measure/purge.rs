//! Deletion of old executions, compared with the highest rate of new ones. Retention times use the same code as a purge.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::Api;
use model::{Clock, SystemClock, Timestamp};
use serde_json::{Value, json};

use super::CLIENTS;
use crate::client::Client;
use crate::load::{request_for, succeeded, throughput, wait_for};

/// Time for which executions are requested before each purge.
const FILL_TIME: Duration = Duration::from_secs(8);
/// Time for which they are requested at once during a purge.
const LOAD_STEP: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const PURGE_TIMEOUT: Duration = Duration::from_secs(600);

/// Measures nodes that have the files of the pack `flows`.
pub async fn run(nodes: &[Api]) -> Result<()> {
    let (mut client, connections) = (Client::connect(&nodes[0]).await?, CLIENTS * nodes.len());
    super::register(&mut client, "flows").await?;
    for (action, executions_each) in [("core.noop", 1.0), ("flows.one", 2.0)] {
        let request = json!({"action": action});
        let highest = throughput(&mut client, nodes, connections, &request, FILL_TIME).await?.rate() * executions_each;
        let mut purge = Purge::start(&nodes[0]).await?;
        let (began, mut created) = (Instant::now(), 0);
        let load = async {
            loop {
                created += request_for(nodes, connections, &request, LOAD_STEP).await?;
                if count(&mut client, purge.before).await? == 0 {
                    // Only the new executions are left.
                    let completed = succeeded(&mut client, action).await?;
                    return anyhow::Ok(completed as f64 * executions_each / began.elapsed().as_secs_f64());
                }
            }
        };
        let (busy, meanwhile) = tokio::try_join!(purge.rate(&nodes[0]), load)?;
        wait_for(&mut client, action, created, POLL_INTERVAL).await?;
        throughput(&mut client, nodes, connections, &request, FILL_TIME).await?;
        purge = Purge::start(&nodes[0]).await?;
        let idle = purge.rate(&nodes[0]).await?;
        println!(
            "purge, executions/s, {action}: {highest:.0} created or {idle:.0} deleted; both at once, {meanwhile:.0} \
             created and {busy:.0} deleted"
        );
    }
    Ok(())
}

/// A purge that has begun to delete.
struct Purge {
    before: Timestamp,
    began: Instant,
    /// Number of executions that were left then.
    remaining: u64,
}

impl Purge {
    /// Requests a purge of all executions, and waits for its first deletion.
    async fn start(node: &Api) -> Result<Self> {
        let (mut client, before, asked) = (Client::connect(node).await?, SystemClock.now(), Instant::now());
        let found = post(&mut client, &json!({"kind": "executions", "before": before})).await?;
        loop {
            let began = Instant::now();
            let remaining = count(&mut client, before).await?;
            if remaining < found {
                return Ok(Self { before, began, remaining });
            }
            ensure!(asked.elapsed() < PURGE_TIMEOUT, "the purge doesn't begin");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits for the end, and returns the number of deletions per second.
    async fn rate(&self, node: &Api) -> Result<f64> {
        let mut client = Client::connect(node).await?;
        while count(&mut client, self.before).await? > 0 {
            ensure!(self.began.elapsed() < PURGE_TIMEOUT, "the purge doesn't end");
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(self.remaining as f64 / self.began.elapsed().as_secs_f64())
    }
}

async fn count(client: &mut Client, before: Timestamp) -> Result<u64> {
    post(client, &json!({"kind": "executions", "before": before, "dry_run": true})).await
}

async fn post(client: &mut Client, request: &Value) -> Result<u64> {
    client.post("/api/v1/purge", request).await?["found"].as_u64().context("the response has no count")
}
