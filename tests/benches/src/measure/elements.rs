//! CPU time of an element of `for_each` in short and long lists, for each setting of flow control.

use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::Bench;
use super::storms::describe;
use crate::client::Client;
use crate::load::{succeeded, wait_for};
use crate::server::Server;

/// Divisor of the sizes. A debug build only shows that the measurement works.
const SCALE: usize = if cfg!(debug_assertions) { 10 } else { 1 };
const FEW: usize = 100;
const MANY: usize = 10_000 / SCALE;
const SHORT_EVENTS: usize = 30 / SCALE;
/// The fewest keys whose queues hold a long list.
const SHARED_KEYS: usize = 10;
const THRESHOLD: usize = 5;
const MAX_RATIO: f64 = 1.5;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(300);

/// Returns the least number of executions that succeed for a key with so many elements.
type Successes = fn(usize) -> usize;

fn settings() -> [(Value, Successes); 10] {
    [
        (json!({"while_running": "run"}), |all| all),
        (json!({"while_running": "skip"}), |_| 1),
        (json!({"while_running": "queue"}), |all| all),
        (json!({"while_running": "replace"}), |_| 1),
        (json!({"cancel_when": {"item.status": {"type": "eq", "pattern": "resolved"}}}), |all| all),
        (json!({"throttle": {"once_within": "1h"}}), |_| 1),
        (json!({"throttle": {"once_after": "200ms"}}), |_| 1),
        (json!({"throttle": {"threshold": THRESHOLD, "within": "1h"}}), |all| all / THRESHOLD),
        (json!({"throttle": {"missing_for": "200ms"}}), |_| 1),
        (json!({"max_rate": {"executions": 100_000, "within": "1h"}}), |all| all),
    ]
}

pub async fn run(bench: &Bench) -> Result<()> {
    for (setting, successes) in settings() {
        println!("{setting}");
        let data = tempfile::tempdir_in(bench.data.path())?;
        let fresh = Bench { bin_dir: bench.bin_dir.clone(), data, limits: bench.limits };
        let (server, mut client) = fresh.start().await?;
        let action = json!({"name": "page", "runner_type": "noop", "parameters": {"text": {"type": "string"}}});
        client.post("/api/v1/actions", &action).await?;
        client.post("/api/v1/rules", &rule(setting)).await?;
        let mut node = Node { server, client, successes, used_keys: 0 };
        // The first event fills the node's caches.
        node.send(FEW, FEW).await?;
        for (shape, keys) in [(format!("{SHARED_KEYS} keys"), SHARED_KEYS), ("a key for each".to_owned(), MANY)] {
            let few = node.millis_each(SHORT_EVENTS, FEW, keys.min(FEW)).await?;
            let many = node.millis_each(1, MANY, keys).await?;
            println!(
                "  {shape}: {few:.3} ms among {FEW}, {many:.3} ms among {MANY}; ratio {:.2} (at most {MAX_RATIO}: {})",
                many / few,
                describe(many <= MAX_RATIO * few),
            );
        }
    }
    Ok(())
}

struct Node {
    server: Server,
    client: Client,
    successes: Successes,
    used_keys: usize,
}

impl Node {
    async fn millis_each(&mut self, events: usize, elements: usize, keys: usize) -> Result<f64> {
        let before = self.server.cpu_time();
        for _ in 0..events {
            self.send(elements, keys).await?;
        }
        let millis = self.server.cpu_millis_each(before, (events * elements) as u64);
        let failed = self.client.total("/api/v1/ruleenforcements?status=failed&limit=1").await?;
        ensure!(failed == 0, "{failed} enforcements failed");
        Ok(millis)
    }

    /// Sends an event with new keys, and waits until the node has done everything that follows from it.
    async fn send(&mut self, elements: usize, keys: usize) -> Result<()> {
        let earlier = succeeded(&mut self.client, "default.page").await?;
        let alert = |nth: usize| {
            let labels = json!({"alertname": "DiskFull", "instance": format!("web{}", self.used_keys + nth % keys)});
            json!({"status": "firing", "labels": labels, "annotations": {"summary": "The disk is more than 90 % full."}})
        };
        let body = json!({"receiver": "ops", "alerts": (0..elements).map(alert).collect::<Value>()});
        self.used_keys += keys;
        self.client.call(Method::POST, "/api/v1/webhooks/alerts", body.to_string()).await?;
        // Counting the executions of a busy node would add to its time.
        self.wait_until_quiet().await?;
        let expected = earlier + (keys * (self.successes)(elements / keys)) as u64;
        wait_for(&mut self.client, "default.page", expected, 2 * POLL_INTERVAL).await?;
        self.wait_until_quiet().await
    }

    async fn wait_until_quiet(&mut self) -> Result<()> {
        let (deadline, undecided) =
            (Instant::now() + TIMEOUT, "/api/v1/triggerinstances?status=pending,processing&limit=1");
        loop {
            let before = self.server.cpu_time();
            tokio::time::sleep(POLL_INTERVAL).await;
            if self.server.cpu_time() == before && self.client.total(undecided).await? == 0 {
                return Ok(());
            }
            ensure!(Instant::now() < deadline, "the node is still busy after {TIMEOUT:?}");
        }
    }
}

fn rule(mut rule: Value) -> Value {
    (rule["name"], rule["enabled"]) = ("page".into(), true.into());
    rule["trigger"] = json!({"type": "core.st2.webhook", "parameters": {"url": "alerts"}});
    (rule["for_each"], rule["key"]) = ("trigger.body.alerts".into(), "{{ item.labels.instance }}".into());
    let text = "{{ trigger.body.receiver }}: {{ item.annotations.summary }}";
    rule["action"] = json!({"ref": "default.page", "parameters": {"text": text}});
    rule
}
