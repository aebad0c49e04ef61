//! Load: executions that one client follows, and connections that work at the same time.

use std::fmt::{Display, Formatter};
use std::time::{Duration, Instant};

use anyhow::{Result, bail, ensure};
use bytes::Bytes;
use e2e::Api;
use http::Method;
use serde_json::Value;
use tokio::task::JoinSet;

use crate::client::{Client, field};

/// Time after which executions that don't end are an error.
const TIMEOUT: Duration = Duration::from_secs(900);

/// Reads a number from the environment, for shorter or longer runs.
pub fn number(name: &str, default: usize) -> usize {
    std::env::var(name).ok().and_then(|text| text.parse().ok()).unwrap_or(default)
}

/// Requests an execution and reads it until it has succeeded, with `pause` between the reads.
pub async fn one(client: &mut Client, request: &Value, pause: Duration) -> Result<Duration> {
    let begin = Instant::now();
    let made = client.post("/api/v1/executions", request).await?;
    let path = format!("/api/v1/executions/{}?include_attributes=status", made["id"].as_str().unwrap_or_default());
    loop {
        let answer = client.call(Method::GET, &path, Bytes::new()).await?;
        match field(&answer, "status").unwrap_or_default() {
            "succeeded" => return Ok(begin.elapsed()),
            status @ ("failed" | "timeout" | "canceled" | "abandoned") => bail!("{request} ended {status}"),
            _ => ensure!(begin.elapsed() < TIMEOUT, "{request} doesn't end"),
        }
        if !pause.is_zero() {
            tokio::time::sleep(pause).await;
        }
    }
}

/// Returns how many executions of an action have succeeded.
pub async fn succeeded(client: &mut Client, action: &str) -> Result<u64> {
    client.total(&format!("/api/v1/executions?action={action}&status=succeeded&limit=1&include_attributes=id")).await
}

/// Waits until `total` executions of an action have succeeded, with `pause` between the checks.
pub async fn wait_for(client: &mut Client, action: &str, total: u64, pause: Duration) -> Result<()> {
    let begin = Instant::now();
    while succeeded(client, action).await? < total {
        ensure!(begin.elapsed() < TIMEOUT, "{action}: executions don't end");
        tokio::time::sleep(pause).await;
    }
    Ok(())
}

/// Calls `work` for `count` connections at the same time, spread over the nodes. Returns their results.
pub async fn concurrently<T, F>(nodes: &[Api], count: usize, work: impl Fn(usize, Client) -> F) -> Result<Vec<T>>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let mut connections = JoinSet::new();
    for number in 0..count {
        let client = Client::connect(&nodes[number % nodes.len()]).await?;
        connections.spawn(work(number, client));
    }
    let mut results = Vec::with_capacity(count);
    while let Some(done) = connections.join_next().await {
        results.push(done??);
    }
    Ok(results)
}

/// Requests executions on `count` connections for some time, without waiting for them. Returns their number.
pub async fn request_for(nodes: &[Api], count: usize, request: &Value, time: Duration) -> Result<u64> {
    let (begin, request) = (Instant::now(), Bytes::from(request.to_string()));
    let requested = concurrently(nodes, count, |_, mut client| {
        let request = request.clone();
        async move {
            let mut requested = 0_u64;
            while begin.elapsed() < time {
                client.call(Method::POST, "/api/v1/executions", request.clone()).await?;
                requested += 1;
            }
            anyhow::Ok(requested)
        }
    });
    Ok(requested.await?.into_iter().sum())
}

/// Executions that were requested together, and the times until all were accepted and until all had completed.
pub struct Throughput {
    pub requested: u64,
    accepted: Duration,
    completed: Duration,
}

impl Throughput {
    /// Returns the number of executions per second, until the last one had completed.
    pub fn rate(&self) -> f64 {
        self.requested as f64 / self.completed.as_secs_f64()
    }
}

impl Display for Throughput {
    fn fmt(&self, text: &mut Formatter<'_>) -> std::fmt::Result {
        let (accepted, completed) = (self.accepted.as_secs_f64(), self.completed.as_secs_f64());
        write!(text, "{} requested in {accepted:.1} s, all ended after {completed:.1} s", self.requested)
    }
}

/// Measures executions that `count` connections request for `time`, until the last one has completed.
pub async fn throughput(
    client: &mut Client,
    nodes: &[Api],
    count: usize,
    request: &Value,
    time: Duration,
) -> Result<Throughput> {
    let action = request["action"].as_str().unwrap_or_default();
    let before = succeeded(client, action).await?;
    let begin = Instant::now();
    let requested = request_for(nodes, count, request, time).await?;
    let accepted = begin.elapsed();
    wait_for(client, action, before + requested, Duration::from_millis(20)).await?;
    Ok(Throughput { requested, accepted, completed: begin.elapsed() })
}
