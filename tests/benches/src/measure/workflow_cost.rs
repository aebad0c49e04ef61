//! CPU time of workflows on a busy node, as a multiple of that of `core.noop`.

use std::time::{Duration, Instant};

use anyhow::Result;
use bytes::Bytes;
use http::Method;
use serde_json::json;

use super::{Bench, CLIENTS};
use crate::client::Client;
use crate::load::{concurrently, succeeded, wait_for};
use crate::server::Server;

/// Each action, and how often it runs in a round.
const ACTIONS: [(&str, usize); 3] = [("core.noop", 8_000), ("flows.one", 2_400), ("flows.ten", 800)];
/// The actions take turns, so that a change in the machine's speed affects all of them.
const ROUNDS: usize = 3;
/// Long, because counting executions costs the node CPU time too.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub async fn run(bench: &Bench) -> Result<()> {
    crate::packs::write_flows(&bench.packs())?;
    let (server, mut client) = bench.start().await?;
    super::register(&mut client, "flows").await?;
    let mut totals = [(0.0, 0.0); ACTIONS.len()];
    for _ in 0..ROUNDS {
        for ((action, count), total) in ACTIONS.into_iter().zip(&mut totals) {
            let (millis, rate) = measure(&server, &mut client, action, count).await?;
            *total = (total.0 + millis, total.1 + rate);
        }
    }
    for ((action, _), (millis, rate)) in ACTIONS.into_iter().zip(totals) {
        println!(
            "CPU time of {action}: {:.1} noops ({:.2} ms; {:.0} per second)",
            millis / totals[0].0,
            millis / ROUNDS as f64,
            rate / ROUNDS as f64
        );
    }
    Ok(())
}

/// Runs an action `count` times. Returns the milliseconds of CPU time for each, and the number per second.
async fn measure(server: &Server, client: &mut Client, action: &str, count: usize) -> Result<(f64, f64)> {
    let (request, total) = (Bytes::from(json!({ "action": action }).to_string()), succeeded(client, action).await?);
    let (begin, cpu_before) = (Instant::now(), server.cpu_time());
    let requests = concurrently(std::slice::from_ref(&client.access), CLIENTS, |_, mut client| {
        let request = request.clone();
        async move {
            for _ in 0..count / CLIENTS {
                client.call(Method::POST, "/api/v1/executions", request.clone()).await?;
            }
            anyhow::Ok(())
        }
    });
    requests.await?;
    wait_for(client, action, total + count as u64, POLL_INTERVAL).await?;
    Ok((server.cpu_millis_each(cpu_before, count as u64), count as f64 / begin.elapsed().as_secs_f64()))
}
