//! Delay of one source's work during a flood of another's, on a single box or a cluster.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::Api;
use http::Method;
use jepsen::workload::timers::create_timer;
use model::Timestamp;
use serde_json::{Value, json};

use super::{CLIENTS, register};
use crate::client::Client;
use crate::load::{concurrently, wait_for};
use crate::stats::Samples;

const EVENTS: u64 = 8_000;
const WAITING: u64 = 10_000;
const PROBES: usize = 5;
const POLL_INTERVAL: Duration = Duration::from_millis(200);
const PROBE_TIMEOUT: Duration = Duration::from_secs(120);
const MAX_TICK_DELAY: Duration = Duration::from_secs(1);

/// `packs` are the directories of packs of all nodes.
pub async fn run(nodes: &[Api], packs: &[PathBuf]) -> Result<()> {
    // Noops would keep up with the sensor, and nothing would wait.
    let seconds = nodes.len() as f64 / 2.0;
    let nap = format!("name: nap\nrunner_type: local-shell-cmd\nparameters:\n  cmd:\n    default: sleep {seconds}\n");
    let files = [
        ("sensors/flood.py", include_str!("../../packs/flood/flood.py")),
        ("sensors/flood.yaml", include_str!("../../packs/flood/flood.yaml")),
        ("actions/nap.yaml", nap.as_str()),
    ];
    packs.iter().try_for_each(|packs| crate::packs::write(packs, "flood", &files))?;
    let mut client = Client::connect(&nodes[0]).await?;
    register(&mut client, "flood").await?;
    ticks_during_events(&nodes[0], &mut client).await?;
    executions_behind_a_backlog(nodes).await
}

async fn ticks_during_events(api: &Api, client: &mut Client) -> Result<()> {
    let rule =
        json!({"name": "flood", "enabled": true, "trigger": {"type": "flood.event"}, "action": {"ref": "flood.nap"}});
    api.post("/v1/rules", &rule).await?;
    create_timer(api, "tick", 1).await?;
    let start = json!({"name": "flood", "value": EVENTS.to_string()});
    client.call(Method::PUT, "/api/v1/keys/flood", start.to_string()).await?;
    let mut backlog = 0;
    for tenth in 1..=10 {
        wait_for(client, "flood.nap", EVENTS * tenth / 10, POLL_INTERVAL).await?;
        backlog = backlog.max(client.total("/api/v1/executions?status=requested&limit=1").await?);
    }
    client.call(Method::DELETE, "/api/v1/rules/default.tick", "").await?;
    let mut delays = Samples::default();
    for tick in list(api, "rule=tick&include_attributes=id").await? {
        let done = api.finished(tick["id"].as_str().context("no id")?, PROBE_TIMEOUT).await;
        let due = time(&done["trigger_instance"]["occurrence_time"]).context("no scheduled time")?;
        delays.add(started(&done).context("a tick's action hasn't run")?.saturating_duration_since(due));
    }
    ensure!(delays.len() > 0, "no tick was due during the flood");
    let late = delays.above(MAX_TICK_DELAY);
    println!(
        "start of a timer's action during {EVENTS} events of a sensor, up to {backlog} waiting: {}; {late} later than 1 s",
        delays.summary()
    );
    Ok(())
}

async fn executions_behind_a_backlog(nodes: &[Api]) -> Result<()> {
    let (api, mut waits, mut passed) = (&nodes[0], Samples::default(), Vec::new());
    for _ in 0..PROBES {
        // The node closes idle connections.
        let mut client = Client::connect(api).await?;
        let missing = WAITING.saturating_sub(client.total("/api/v1/executions?status=requested&limit=1").await?);
        concurrently(nodes, CLIENTS, |_, mut client| async move {
            let request = json!({"action": "core.local", "parameters": {"cmd": "sleep 5"}}).to_string();
            for _ in 0..missing.div_ceil(CLIENTS as u64) {
                client.call(Method::POST, "/api/v1/executions", request.clone()).await?;
            }
            Ok(())
        })
        .await?;
        let probe = api.post("/v1/executions", &json!({"action": "core.noop", "user": "other"})).await?;
        let done = api.finished(probe["id"].as_str().context("no id")?, PROBE_TIMEOUT).await;
        let wait = time(&done["start_timestamp"]).context("no time")?..started(&done).context("it hasn't run")?;
        let flood = list(api, "action=core.local&status=running,succeeded&include_attributes=log").await?;
        ensure!(!flood.is_empty(), "the flood doesn't run");
        passed.push(flood.iter().filter_map(started).filter(|at| wait.contains(at)).count());
        waits.add(wait.end.saturating_duration_since(wait.start));
    }
    println!(
        "another user's noop behind {WAITING} `sleep 5`: {passed:?} of them started first; waits {}",
        waits.summary()
    );
    Ok(())
}

async fn list(api: &Api, query: &str) -> Result<Vec<Value>> {
    Ok(serde_json::from_value(api.get(&format!("/v1/executions?{query}&limit=-1")).await?)?)
}

fn started(execution: &Value) -> Option<Timestamp> {
    time(&execution["log"].as_array()?.iter().find(|change| change["status"] == "running")?["timestamp"])
}

fn time(value: &Value) -> Option<Timestamp> {
    serde_json::from_value(value.clone()).ok()
}
