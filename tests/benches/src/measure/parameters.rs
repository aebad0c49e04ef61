//! CPU time that large parameters add to an execution, to requests about it, and to the tasks of a workflow.

use std::time::Duration;

use anyhow::{Context, Result};
use http::Method;
use serde_json::{Value, json};

use super::Bench;
use crate::client::{Client, field};
use crate::load::{succeeded, wait_for};
use crate::server::Server;

const HOSTS: usize = 6_000;
/// Number of records in 7 MB.
const RECORDS: usize = 47_000;
const ROUNDS: u64 = if cfg!(debug_assertions) { 1 } else { 10 };
const TASKS: u64 = if cfg!(debug_assertions) { 100 } else { 2_000 };
const READS: u64 = if cfg!(debug_assertions) { 100 } else { 10_000 };
const POLL_INTERVAL: Duration = Duration::from_millis(200);

const FILES: [(&str, &str); 3] = [
    ("actions/take.yaml", include_str!("../../packs/parameters/take.yaml")),
    ("actions/rollout.yaml", include_str!("../../packs/parameters/rollout.yaml")),
    ("actions/workflows/rollout.yaml", include_str!("../../packs/parameters/workflow.yaml")),
];

pub async fn run(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start().await?;
    bench.add_pack(&mut client, "data", &FILES).await?;
    let mut node = Node { server, client };

    node.execute("data.rollout", json!({"records": [], "count": 1})).await?;
    let small = node.task_cost(1).await?;
    report(&format!("task of a workflow with {HOSTS} records"), node.task_cost(HOSTS).await?, small);

    let small = node.read_costs(json!({"records": records(1)})).await?;
    let all = records(RECORDS);
    let text = "x".repeat(all.to_string().len());
    let given = [("text", text.into()), ("records", all)];
    let given = given.map(|(name, value)| json!({name: value, "password": "correct horse"}));
    let mut costs = [0.0; 2];
    for _ in 0..ROUNDS {
        for (cost, parameters) in costs.iter_mut().zip(&given) {
            *cost += node.execute("data.take", parameters.clone()).await? / ROUNDS as f64;
        }
    }
    report("parameter of 7 MB of records", costs[1], costs[0]);
    let large = node.read_costs(given[1].clone()).await?;
    for ((name, large), (_, small)) in large.into_iter().zip(small) {
        report(&format!("{name} with 7 MB of records"), large, small);
    }
    Ok(())
}

fn report(name: &str, millis: f64, baseline: f64) {
    println!("{name}: {:.2} times the baseline ({millis:.2} and {baseline:.2} ms of CPU time)", millis / baseline);
}

fn records(count: usize) -> Value {
    let record = |number: usize| {
        json!({
            "name": format!("web{number:05}.example.org"), "address": format!("10.0.{}.{}", number / 256, number % 256),
            "rack": number % 40, "site": "frankfurt", "roles": ["web", "cache"], "enabled": true, "owner": "platform-team",
        })
    };
    (0..count).map(record).collect()
}

struct Node {
    server: Server,
    client: Client,
}

impl Node {
    /// Returns the milliseconds of CPU time from the request to the success.
    async fn execute(&mut self, action: &str, parameters: Value) -> Result<f64> {
        let request = json!({"action": action, "parameters": parameters}).to_string();
        let earlier = succeeded(&mut self.client, action).await?;
        let before = self.server.cpu_time();
        self.client.call(Method::POST, "/api/v1/executions", request).await?;
        wait_for(&mut self.client, action, earlier + 1, POLL_INTERVAL).await?;
        Ok(self.server.cpu_millis_each(before, 1))
    }

    /// Returns the milliseconds that each further task adds to a workflow.
    async fn task_cost(&mut self, hosts: usize) -> Result<f64> {
        let with = |count: u64| json!({"records": records(hosts), "count": count});
        let one = self.execute("data.rollout", with(1)).await?;
        Ok((self.execute("data.rollout", with(1 + TASKS)).await? - one) / TASKS as f64)
    }

    /// Returns the milliseconds of repeated requests that show a new execution. The lists are too short to be cached whole.
    async fn read_costs(&mut self, parameters: Value) -> Result<Vec<(&'static str, f64)>> {
        self.execute("data.take", parameters).await?;
        let newest = self.client.call(Method::GET, "/api/v1/executions?limit=1&include_attributes=id", "").await?;
        let id = field(&newest, "id").context("no execution is listed")?;
        let mut costs = Vec::new();
        for (name, path) in [
            ("status", format!("/api/v1/executions/{id}/attribute/status")),
            ("list", "/api/v1/executions?limit=10&include_attributes=id,status,action.ref,start_timestamp".to_owned()),
            ("rows", "/api/v1/executions?limit=10&view=row".to_owned()),
        ] {
            let before = self.server.cpu_time();
            self.client.drain(&path).await?;
            println!("  first request for the {name}: {:.0} ms", self.server.cpu_millis_each(before, 1));
            let before = self.server.cpu_time();
            for _ in 0..READS {
                self.client.drain(&path).await?;
            }
            costs.push((name, self.server.cpu_millis_each(before, READS)));
        }
        Ok(costs)
    }
}
