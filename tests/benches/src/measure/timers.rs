//! Lateness of ticks, as measured by the node itself.

use std::time::Duration;

use anyhow::Result;
use bytes::Bytes;
use http::Method;
use serde_json::json;

use super::Bench;
use crate::client::Client;

const TIMERS: usize = 10_000;
/// Shortest period in seconds.
const PERIOD: usize = 10;
const OBSERVED: Duration = Duration::from_secs(30);

/// Measures 10,000 interval timers, each with its own trigger. They have no rules, so their ticks start nothing.
pub async fn run(bench: &Bench) -> Result<()> {
    let (_server, mut client) = bench.start().await?;
    let zones = chrono_tz::TZ_VARIANTS;
    for index in 0..TIMERS {
        let (delta, zone) = (PERIOD + index / zones.len(), zones[index % zones.len()].name());
        let trigger = json!({
            "type": "core.st2.IntervalTimer",
            "parameters": {"unit": "seconds", "delta": delta, "timezone": zone},
        });
        client.post("/api/v1/triggers", &trigger).await?;
    }
    tokio::time::sleep(OBSERVED).await;
    // The node has closed the first connection, which was idle for too long.
    let mut client = Client::connect(&client.access).await?;
    let ready = client.call(Method::GET, "/healthz/ready", Bytes::new()).await?;
    let ready = String::from_utf8_lossy(&ready).into_owned();
    let line = ready.lines().find(|line| line.contains("timers")).unwrap_or("no line about timers").trim();
    println!("timer jitter, {TIMERS} timers with periods from {PERIOD} s: {line}");
    Ok(())
}
