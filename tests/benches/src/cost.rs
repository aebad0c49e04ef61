//! CPU time of executions under load, and its comparison between builds.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Result;
use bytes::Bytes;
use e2e::Api;
use futures::{StreamExt, TryStreamExt, stream};
use http::Method;
use serde_json::json;

use crate::client::Client;
use crate::load::{concurrently, number, succeeded, wait_for};

const CLIENTS: usize = 16;
/// Long, because counting executions costs CPU time too.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The workloads on which builds are compared, with their sizes for a single node.
pub const WORKLOADS: [Workload; 5] = [
    Workload::new("core.noop", 4_000),
    Workload { action: "core.local", parameters: &[("cmd", "true")], count: 2_000 },
    Workload::new("flows.one", 1_200),
    Workload::new("flows.ten", 400),
    Workload::new("flows.commands", 200),
];

#[derive(Clone, Copy)]
pub struct Workload {
    pub action: &'static str,
    pub parameters: &'static [(&'static str, &'static str)],
    /// Approximate number of executions in a round.
    pub count: usize,
}

impl Workload {
    pub const fn new(action: &'static str, count: usize) -> Self {
        Self { action, parameters: &[], count }
    }
}

/// The cost of one execution of an action, with its tasks.
pub struct Cost {
    action: &'static str,
    pub cpu_millis: f64,
    per_second: f64,
}

impl Cost {
    /// Runs a workload after a warm-up. `cpu_millis` returns the CPU time that was used so far.
    pub async fn measure(nodes: &[Api], workload: Workload, cpu_millis: impl Fn() -> Result<f64>) -> Result<Self> {
        let each = (workload.count * number("SQUALL_BENCH_PERCENT", 100) / 100 / CLIENTS).max(1);
        run(nodes, workload, 1).await?;
        let (begin, before) = (Instant::now(), cpu_millis()?);
        run(nodes, workload, each).await?;
        let count = (each * CLIENTS) as f64;
        Ok(Self {
            action: workload.action,
            per_second: count / begin.elapsed().as_secs_f64(),
            cpu_millis: (cpu_millis()? - before) / count,
        })
    }
}

/// Has all clients request an action `each` times, and waits until all executions have succeeded.
async fn run(nodes: &[Api], workload: Workload, each: usize) -> Result<()> {
    let (action, parameters) = (workload.action, BTreeMap::from_iter(workload.parameters.iter().copied()));
    let before = succeeded(&mut Client::connect(&nodes[0]).await?, action).await?;
    let request = Bytes::from(json!({ "action": action, "parameters": parameters }).to_string());
    let requests = concurrently(nodes, CLIENTS, |_, mut client| {
        let request = request.clone();
        async move {
            for _ in 0..each {
                client.call(Method::POST, "/api/v1/executions", request.clone()).await?;
            }
            anyhow::Ok(())
        }
    });
    requests.await?;
    wait_for(&mut Client::connect(&nodes[0]).await?, action, before + (each * CLIENTS) as u64, POLL_INTERVAL).await
}

/// How the builds are loaded in each round.
#[derive(Clone, Copy)]
pub enum Order {
    /// More precise, because a shared machine's speed changes from one second to the next.
    Together,
    /// For builds that would overload the machine together.
    InTurns,
}

/// Prints the medians of several rounds, and how each build compares with the first. `measure` gets the index of a build.
pub async fn compare(bin_dirs: &[PathBuf], order: Order, measure: impl AsyncFn(usize) -> Result<Cost>) -> Result<()> {
    let mut builds = Vec::from_iter(bin_dirs.iter().map(|bin_dir| (bin_dir, Vec::new())));
    for _ in 0..number("SQUALL_BENCH_ROUNDS", 9).max(1) {
        let at_once = match order {
            Order::Together => builds.len(),
            Order::InTurns => 1,
        };
        let costs: Vec<Cost> =
            stream::iter(0..builds.len()).map(|build| measure(build)).buffered(at_once).try_collect().await?;
        for ((_, rounds), cost) in builds.iter_mut().zip(costs) {
            rounds.push(cost);
        }
    }
    for (place, (bin_dir, rounds)) in builds.iter().enumerate() {
        let [_, millis, _] = spread(rounds.iter().map(|cost| cost.cpu_millis));
        let [_, rate, _] = spread(rounds.iter().map(|cost| cost.per_second));
        print!("{}, {}: {millis:.2} ms of CPU time, {rate:.0} per second", rounds[0].action, bin_dir.display());
        if place > 0 {
            let pairs = || rounds.iter().zip(&builds[0].1).map(|(own, first)| (own.cpu_millis, first.cpu_millis));
            let [least, ratio, most] = spread(pairs().map(|(own, first)| own / first));
            let [_, difference, _] = spread(pairs().map(|(own, first)| own - first));
            print!("; {ratio:.2} of the first build's CPU time ({least:.2} to {most:.2}), {difference:+.2} ms");
        }
        println!();
    }
    Ok(())
}

/// Returns the minimum, the median and the maximum of at least one value.
pub fn spread(values: impl Iterator<Item = f64>) -> [f64; 3] {
    let mut values = Vec::from_iter(values);
    values.sort_by(f64::total_cmp);
    [0, values.len() / 2, values.len() - 1].map(|place| values[place])
}
