//! The cost of the same work in clusters of several sizes. Everything is counted outside of the nodes, so releases can
//! be compared. `tests/benches/README.md` lists the variables that select sizes and workloads.

pub mod counters;
mod lab;
mod workloads;

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use clap::ValueEnum;

use self::counters::{Counter, Counts};
use self::workloads::{Driver, Workload};

/// Rows of the summary.
const ROWS: [(&str, Workload, Counter); 11] = [
    ("Raft packets per second, idle", Workload::Raft, Counter::RaftPackets),
    ("bytes that the broker delivers for a noop", Workload::Noop, Counter::BrokerBytes),
    ("… with one listener", Workload::Listener, Counter::BrokerBytes),
    ("SQL statements for a workflow task", Workload::Workflow, Counter::SqlStatements),
    ("Raft entries for a noop under a concurrency policy", Workload::Policy, Counter::RaftEntries),
    ("Raft entries when an unrelated policy is edited, 300 waiting", Workload::PolicyEdit, Counter::RaftEntries),
    ("MongoDB requests for a noop", Workload::Noop, Counter::MongoRequests),
    ("… under a concurrency policy", Workload::Policy, Counter::MongoRequests),
    ("… from a webhook", Workload::Webhook, Counter::MongoRequests),
    ("… from a webhook, on a single connection", Workload::SerialWebhook, Counter::MongoRequests),
    ("mongod's CPU time for a noop, ms", Workload::Noop, Counter::MongoCpuMs),
];

type Results = BTreeMap<Workload, Counts>;

pub async fn run(bin_dir: &Path) -> Result<()> {
    let sizes = list("SQUALL_BENCH_NODES", &[3, 9, 24], |size| {
        let size: usize = size.parse()?;
        ensure!((lab::FOUNDERS..=lab::MAX_NODES).contains(&size), "must be {} to {}", lab::FOUNDERS, lab::MAX_NODES);
        Ok(size)
    })?;
    let mut workloads = list("SQUALL_BENCH_WORKLOADS", Workload::value_variants(), |name| {
        Workload::from_str(name, true).map_err(|error| anyhow!(error))
    })?;
    workloads.sort_unstable();
    workloads.dedup();
    let mut columns = Vec::new();
    for &size in &sizes {
        columns.push(measure(bin_dir, size, &workloads).await.with_context(|| format!("with {size} nodes"))?);
    }
    let header: Vec<String> = sizes.iter().map(|size| format!("{size} nodes")).collect();
    println!("\n| count | {} |\n|---|{}", header.join(" | "), "---|".repeat(sizes.len()));
    for (label, workload, counter) in ROWS.into_iter().filter(|(_, workload, _)| workloads.contains(workload)) {
        let cells: Vec<String> = columns.iter().map(|results| rounded(results[&workload][&counter])).collect();
        println!("| {label} | {} |", cells.join(" | "));
    }
    Ok(())
}

/// Reads a comma-separated list from the environment.
fn list<T: Clone>(name: &str, default: &[T], parse: impl Fn(&str) -> Result<T>) -> Result<Vec<T>> {
    let Ok(text) = std::env::var(name) else { return Ok(default.to_vec()) };
    text.split(',').map(|item| parse(item.trim()).with_context(|| format!("'{item}' in {name}"))).collect()
}

async fn measure(bin_dir: &Path, size: usize, workloads: &[Workload]) -> Result<Results> {
    let packs = tempfile::tempdir()?;
    workloads::write_packs(packs.path())?;
    let mut lab = lab::prepare(bin_dir, size, packs.path()).await?;
    let mut results = Results::new();
    let mut record = |workload: Workload, counts: Counts| {
        print_counts(&format!("{size} nodes, {workload:?}"), &counts);
        results.insert(workload, counts);
    };
    let (idle, busy) = workloads.split_at(usize::from(workloads.contains(&Workload::Raft)));
    // The packets depend on the lease, so they are counted with the default. Under load, nodes that share a few cores
    // would lose such leases, and their suspensions would count as Raft entries.
    for (group, lease) in [(idle, None), (busy, Some("lease = \"30s\""))] {
        if group.is_empty() {
            continue;
        }
        lab.options.config.extend(lease.map(|line| ("raft", line.to_owned())));
        lab::restart_nodes(&mut lab).await?;
        let mut driver = Driver::new(&lab).await?;
        for &workload in group {
            record(workload, driver.measure(workload).await.with_context(|| format!("workload {workload:?}"))?);
        }
    }
    Ok(results)
}

fn print_counts(title: &str, counts: &Counts) {
    let is_detail = |counter: &Counter| matches!(counter, Counter::MongoCommand(_) | Counter::SqlStatement(_));
    let totals = counts.iter().filter(|(counter, _)| !is_detail(counter));
    let totals: Vec<String> = totals.map(|(counter, value)| format!("{counter:?} {}", rounded(*value))).collect();
    println!("{title}: {}", totals.join(", "));
    if std::env::var_os("SQUALL_BENCH_DETAILS").is_some() {
        for (counter, value) in counts.iter().filter(|(counter, value)| is_detail(counter) && **value >= 0.01) {
            println!("{:>10} {counter:?}", rounded(*value));
        }
    }
}

fn rounded(value: f64) -> String {
    if value < 100.0 { format!("{value:.2}") } else { format!("{value:.0}") }
}
