//! CPU time of a workflow against that of one of a tenth of its size. Linear growth gives a ratio of 10.

use std::time::Duration;

use anyhow::Result;
use http::Method;
use serde_json::{Value, json};

use super::Bench;
use crate::client::Client;
use crate::load::one;
use crate::server::Server;

/// Long, because each read of the status costs CPU time too.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Runs of the small workflow. The node's CPU time is known only in hundredths of a second.
const SMALL_RUNS: u32 = if cfg!(debug_assertions) { 1 } else { 10 };

/// The label, action and full size of each workload.
const WORKLOADS: [(&str, &str, usize); 3] = [
    ("callback URLs", "growth.callbacks", 500),
    ("hosts in batches with choices", "growth.batches", 2_000),
    ("levels of recursion", "growth.countdown", 1_000),
];

fn files() -> Vec<(String, String)> {
    let parameters = json!({"url": {"type": "string"}, "host": {"type": "string", "choices": {"key": "hosts"}}});
    let step = json!({"name": "step", "runner_type": "noop", "parameters": parameters});
    let mut files = vec![("actions/step.yaml".to_owned(), step.to_string())];
    let for_each = |with: Value, input: Value| json!({"each": {"with": with, "action": "growth.step", "input": input}});
    let batches = json!({"items": "<% ctx(hosts) %>", "batch": [1, "25%"]});
    let countdown = json!({
        "choose": {"next": [{"when": "<% ctx(size) > 1 %>", "do": "again"}]},
        "again": {"action": "growth.countdown", "input": {"size": "<% ctx(size) - 1 %>"}},
    });
    for (name, tasks) in [
        ("callbacks", for_each(json!("<% ctx(hosts) %>"), json!({"url": "<% callback_url(item()) %>"}))),
        ("batches", for_each(batches, json!({"host": "<% item() %>"}))),
        ("countdown", countdown),
    ] {
        let file = format!("workflows/{name}.yaml");
        let parameters = json!({"hosts": {"type": "array"}, "size": {"type": "integer"}});
        let action = json!({"name": name, "runner_type": "orquesta", "entry_point": file, "parameters": parameters});
        let definition = json!({"version": 1.0, "input": ["hosts", "size"], "tasks": tasks});
        files.push((format!("actions/{name}.yaml"), action.to_string()));
        files.push((format!("actions/{file}"), definition.to_string()));
    }
    files
}

pub async fn run(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start().await?;
    bench.add_pack(&mut client, "growth", &files()).await?;
    for (label, action, size) in WORKLOADS {
        // The first run inspects the definition.
        cpu_millis(&server, &mut client, action, 2, 1).await?;
        let small = cpu_millis(&server, &mut client, action, size / 10, SMALL_RUNS).await?;
        let large = cpu_millis(&server, &mut client, action, size, 1).await?;
        println!("{size} {label}: {:.1} times a tenth of the size ({large:.0} ms and {small:.0} ms)", large / small);
    }
    Ok(())
}

/// Returns the node's mean CPU time for a run of this size.
async fn cpu_millis(server: &Server, client: &mut Client, action: &str, size: usize, runs: u32) -> Result<f64> {
    let hosts: Value = (0..size).map(|number| format!("web{number}.example.org")).collect();
    let key = json!({"name": "hosts", "value": hosts.to_string()});
    client.call(Method::PUT, "/api/v1/keys/hosts", key.to_string()).await?;
    let request = json!({"action": action, "parameters": {"hosts": hosts, "size": size}});
    let before = server.cpu_time();
    for _ in 0..runs {
        one(client, &request, POLL_INTERVAL).await?;
    }
    Ok(server.cpu_millis_each(before, runs.into()))
}
