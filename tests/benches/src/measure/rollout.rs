//! The cost of an item of a rollout among many hosts, against that among few. The rollout has an approval, host locks and
//! an earlier loop, whose result each item reads. Its tasks do nothing, so all cost is the node's.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use e2e::repo;
use http::Method;
use rusqlite::Connection;
use serde_json::{Value, json};

use super::Bench;
use crate::client::{Client, field};
use crate::server::Server;
use crate::target;

const FEW: usize = 100;
const MANY: usize = 1_000;
const MAX_RATIO: f64 = 1.3;
/// Long, because each read of the status costs CPU time too.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
const TIMEOUT: Duration = Duration::from_secs(900);
const DATABASES: [&str; 2] = ["squall.db", "workflow.db"];

const ROLLOUT: &str = r#"name: rollout
parameters:
  hosts: {type: array, format: host, required: true}
steps:
  - {name: ask, approve: {title: "Roll out to {{ hosts | length }} hosts?"}}
  - {name: probe, for_each: "{{ hosts }}", batch: 10, action: fleet.touch, input: {host: "{{ item }}"}}
  - name: patch
    for_each: "{{ hosts }}"
    batch: 10
    steps:
      - name: install
        if: "{{ steps.probe.status == 'succeeded' }}"
        action: fleet.touch
        input:
          host: "{{ item }}"
          probe: "{{ (steps.probe.results | selectattr('item', 'eq', item) | first).status }}"
"#;
const TOUCH: &str = "name: touch
runner_type: noop
parameters: {host: {type: string, format: host}, probe: {type: string}}
";

struct ItemCost {
    cpu_millis: f64,
    bytes: f64,
}

pub async fn run(bench: &Bench) -> Result<()> {
    let few = measure(bench, FEW).await?;
    let many = measure(bench, MANY).await?;
    let cpu = many.cpu_millis / few.cpu_millis;
    let storage = many.bytes / few.bytes;
    println!(
        "an item of a rollout among {MANY} hosts against one among {FEW}: {cpu:.2} times the node's CPU, {storage:.2} times \
         the storage ({:.1} against {:.1} ms, {:.0} against {:.0} bytes)",
        many.cpu_millis, few.cpu_millis, many.bytes, few.bytes
    );
    target::require(
        cpu.max(storage) <= MAX_RATIO,
        format!("an item among {MANY} hosts cost more than {MAX_RATIO} times as much"),
    )?;
    Ok(())
}

/// Measures one fleet size on a node of its own. Rollouts repeat until `MANY` items have run, whatever the size is.
async fn measure(bench: &Bench, hosts: usize) -> Result<ItemCost> {
    let data = tempfile::tempdir_in(bench.data.path())?;
    let bench = Bench { bin_dir: bench.bin_dir.clone(), data, limits: bench.limits };
    let (server, mut client) = start(&bench, hosts).await?;
    // The first run fills the caches.
    roll_out(&mut client, "host:web0").await?;
    let stored = stored_bytes(bench.data.path())?;
    let before = server.cpu_time();
    for _ in 0..MANY / hosts {
        roll_out(&mut client, "group:web").await?;
    }
    let cpu_millis = server.cpu_millis_each(before, MANY as u64);
    let installed = crate::load::succeeded(&mut client, "fleet.touch").await?;
    ensure!(installed == 2 * (MANY as u64 + 1), "only {installed} tasks have run");
    Ok(ItemCost { cpu_millis, bytes: (stored_bytes(bench.data.path())? - stored) / MANY as f64 })
}

async fn start(bench: &Bench, hosts: usize) -> Result<(Server, Client)> {
    let lock = |action: &str| json!({"name": action, "resource_ref": format!("fleet.{action}"), "policy_type": "action.concurrency.host"});
    let files = [
        ("pack.yaml", repo::manifest("fleet", "1.0.0", "edition: 2\n")),
        ("actions/rollout.yaml", ROLLOUT.to_owned()),
        ("actions/touch.yaml", TOUCH.to_owned()),
        ("policies/rollout.yaml", lock("rollout").to_string()),
        ("policies/touch.yaml", lock("touch").to_string()),
    ];
    crate::packs::write(&bench.packs(), "fleet", &files)?;
    let (server, mut client) = bench.start().await?;
    client.post("/api/v1/packs/register", &json!({"packs": ["fleet"]})).await?;
    let policies = client.total("/api/v1/policies?pack=fleet").await?;
    ensure!(policies == 2, "the locks aren't registered");
    for number in 0..hosts {
        let host = json!({"address": format!("127.1.{}.{}", number / 250, 1 + number % 250), "groups": ["web"]});
        client.call(Method::PUT, &format!("/api/v1/hosts/web{number}"), host.to_string()).await?;
    }
    Ok((server, client))
}

async fn roll_out(client: &mut Client, hosts: &str) -> Result<()> {
    let request = json!({"action": "fleet.rollout", "parameters": {"hosts": [hosts]}});
    let made = client.post("/api/v1/executions", &request).await?;
    let path = format!("/api/v1/executions/{}", made["id"].as_str().context("no id")?);
    let begin = Instant::now();
    let mut is_approved = false;
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        if !is_approved {
            let open: Value =
                serde_json::from_slice(&client.call(Method::GET, "/api/v1/inquiries", Bytes::new()).await?)?;
            if let Some(id) = open[0]["id"].as_str() {
                client.post(&format!("/api/v1/inquiries/{id}/approve"), &json!({})).await?;
                is_approved = true;
            }
        }
        let answer = client.call(Method::GET, &format!("{path}?include_attributes=status"), Bytes::new()).await?;
        match field(&answer, "status").unwrap_or_default() {
            "succeeded" => return Ok(()),
            "failed" | "timeout" | "canceled" | "abandoned" => {
                let ended =
                    client.call(Method::GET, &format!("{path}?include_attributes=result"), Bytes::new()).await?;
                bail!("the rollout has failed: {:.1000}", String::from_utf8_lossy(&ended));
            }
            _ => ensure!(begin.elapsed() < TIMEOUT, "the rollout doesn't end"),
        }
    }
}

/// Returns the size of the pages in use, including those that are still in a write-ahead log.
fn stored_bytes(data: &Path) -> Result<f64> {
    const USED: &str = "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size";
    let of_database =
        |name: &&str| anyhow::Ok(Connection::open(data.join(name))?.query_row(USED, [], |row| row.get::<_, f64>(0))?);
    DATABASES.iter().map(of_database).sum()
}
