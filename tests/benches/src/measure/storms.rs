//! Cost of alerts for a rule with flow control: those that fire, and those that it suppresses among few and many keys.

use std::fmt::{Display, Formatter};
use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use super::{Bench, CLIENTS};
use crate::client::Client;
use crate::load::{concurrently, wait_for};
use crate::server::Server;

/// Divisor of the sizes. A debug build only shows that the measurement works.
const SCALE: usize = if cfg!(debug_assertions) { 50 } else { 1 };
const FEW_HOSTS: usize = 100;
const MANY_HOSTS: usize = 100_000 / SCALE;
const STORM_ALERTS: usize = 10_000 / SCALE;
/// Number of events in each measurement of a cost.
const EVENTS: usize = 20_000 / SCALE;
/// Number of comparisons of few and many keys.
const ROUNDS: usize = if cfg!(debug_assertions) { 1 } else { 7 };
/// Number of alerts in each event that only adds keys.
const GROUP: usize = 50;
/// Distance between the hosts of consecutive events. It is a prime, so that the events are spread over all hosts.
const STRIDE: usize = 7919;

const MAX_SUPPRESSED_COST_PERCENT: f64 = 50.0;
const MIN_MANY_KEYS_RATE_PERCENT: f64 = 80.0;

const WEBHOOK: &str = "/api/v1/webhooks/alerts";
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const DECISION_TIMEOUT: Duration = Duration::from_secs(300);

/// Cost of events, from the first request until all are decided and their executions have completed.
struct Cost {
    per_second: f64,
    cpu_millis: f64,
}

impl Display for Cost {
    fn fmt(&self, text: &mut Formatter<'_>) -> std::fmt::Result {
        write!(text, "{:.0} events/s, {:.2} ms of the node's CPU time each", self.per_second, self.cpu_millis)
    }
}

/// Fails unless each host gets exactly one execution. Costs vary between runs, so they are only compared with their limits.
pub async fn run(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start().await?;
    client.post("/api/v1/rules", &rule()).await?;

    let storm = measure(&server, &mut client, STORM_ALERTS, 0..FEW_HOSTS).await?;
    println!("{STORM_ALERTS} alerts for {FEW_HOSTS} hosts: exactly {FEW_HOSTS} executions, {storm}");

    let few = measure(&server, &mut client, EVENTS, 0..FEW_HOSTS).await?;
    let fired = measure(&server, &mut client, EVENTS, FEW_HOSTS..FEW_HOSTS + EVENTS).await?;
    println!("alerts that fire core.noop: {fired}");
    let percent = 100.0 * few.cpu_millis / fired.cpu_millis;
    println!(
        "suppressed alerts, {FEW_HOSTS} live keys: {few}; {percent:.0} % of the CPU time of one that fires (at most \
         {MAX_SUPPRESSED_COST_PERCENT} %: {})",
        describe(percent <= MAX_SUPPRESSED_COST_PERCENT),
    );

    for first in (FEW_HOSTS + EVENTS..MANY_HOSTS).step_by(GROUP) {
        client.call(Method::POST, WEBHOOK, notification(first..MANY_HOSTS.min(first + GROUP))).await?;
    }
    wait_until_idle(&mut client, MANY_HOSTS).await?;
    compare_with_few_keys(bench, &server, &mut client).await
}

/// Measures the node with many keys and a new one with few in turns, so that changes of the machine's speed affect both.
async fn compare_with_few_keys(bench: &Bench, server: &Server, client: &mut Client) -> Result<()> {
    server.wait_until_quiet(DECISION_TIMEOUT).await?;
    let data = tempfile::tempdir_in(bench.data.path())?;
    let other = Bench { bin_dir: bench.bin_dir.clone(), data, limits: bench.limits };
    let (other_server, mut other_client) = other.start().await?;
    other_client.post("/api/v1/rules", &rule()).await?;
    measure(&other_server, &mut other_client, STORM_ALERTS, 0..FEW_HOSTS).await?;

    let mut percents = Vec::new();
    for _ in 0..ROUNDS {
        let few = measure(&other_server, &mut other_client, EVENTS, 0..FEW_HOSTS).await?;
        let many = measure(server, client, EVENTS, 0..MANY_HOSTS).await?;
        println!("suppressed alerts, {FEW_HOSTS} live keys: {few}; {MANY_HOSTS} live keys: {many}");
        percents.push(100.0 * many.per_second / few.per_second);
    }
    percents.sort_by(f64::total_cmp);
    let (lowest, median, highest) = (percents[0], percents[ROUNDS / 2], percents[ROUNDS - 1]);
    println!(
        "rate with {MANY_HOSTS} live keys: median {median:.0} % of that with {FEW_HOSTS}, range {lowest:.0} to \
         {highest:.0} % (at least {MIN_MANY_KEYS_RATE_PERCENT} %: {})",
        describe(median >= MIN_MANY_KEYS_RATE_PERCENT),
    );
    Ok(())
}

pub(super) const fn describe(is_met: bool) -> &'static str {
    if is_met { "holds" } else { "MISSED" }
}

/// Sends events with one alert each for these hosts. Afterwards, all hosts up to the last one must have had an alert.
async fn measure(server: &Server, client: &mut Client, events: usize, hosts: Range<usize>) -> Result<Cost> {
    // Keys are updated after their executions have completed, and that backlog isn't a cost of the next events.
    server.wait_until_quiet(DECISION_TIMEOUT).await?;
    let (begin, cpu_before) = (Instant::now(), server.cpu_time());
    let (first, count) = (hosts.start, hosts.len());
    concurrently(std::slice::from_ref(&client.access), CLIENTS, |number, mut client| async move {
        for event in (number..events).step_by(CLIENTS) {
            client.call(Method::POST, WEBHOOK, notification([first + event * STRIDE % count])).await?;
        }
        anyhow::Ok(())
    })
    .await?;
    wait_until_idle(client, hosts.end).await?;
    let per_second = events as f64 / begin.elapsed().as_secs_f64();
    let cpu_millis = server.cpu_millis_each(cpu_before, events as u64);

    let executions = client.total("/api/v1/executions?limit=1&include_attributes=id").await?;
    ensure!(executions == hosts.end as u64, "{} hosts got {executions} executions", hosts.end);
    let failed = client.total("/api/v1/triggerinstances?status=processing_failed&limit=1").await?;
    ensure!(failed == 0, "{failed} events couldn't be processed");
    Ok(Cost { per_second, cpu_millis })
}

/// Waits until all events are decided, and so many executions have succeeded.
async fn wait_until_idle(client: &mut Client, executions: usize) -> Result<()> {
    let deadline = Instant::now() + DECISION_TIMEOUT;
    while client.total("/api/v1/triggerinstances?status=pending,processing&limit=1").await? > 0 {
        ensure!(Instant::now() < deadline, "some events aren't processed after {DECISION_TIMEOUT:?}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    wait_for(client, "core.noop", executions as u64, POLL_INTERVAL).await
}

/// Returns a body like Alertmanager's, with an alert for each host.
fn notification(hosts: impl IntoIterator<Item = usize>) -> String {
    let alert =
        |host| json!({"status": "firing", "labels": {"alertname": "DiskFull", "instance": format!("web{host}")}});
    json!({"status": "firing", "alerts": hosts.into_iter().map(alert).collect::<Value>()}).to_string()
}

fn rule() -> Value {
    json!({
        "name": "disk_full", "pack": "default", "enabled": true,
        "trigger": {"type": "core.st2.webhook", "parameters": {"url": "alerts"}},
        "for_each": "trigger.body.alerts",
        "key": "{{ item.labels.instance }}",
        "criteria": {"item.status": {"type": "equals", "pattern": "firing"}},
        "while_running": "skip",
        "cancel_when": {"item.status": {"type": "equals", "pattern": "resolved"}},
        "throttle": {"once_within": "1d"},
        "action": {"ref": "core.noop", "parameters": {}},
    })
}
