//! Counters of the servers and of the kernel.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use e2e::{Api, eventually};
use jepsen::link::run;
use jepsen::test_cluster::TestCluster;
use mongodb::bson::doc;

use super::lab::RETRY_TIMEOUT;

/// Counts the packets that a node sends from or to the port for other nodes.
const PACKET_RULES: &str = "table ip scale { chain output { type filter hook output priority 0; \
                            tcp sport 7300 counter; tcp dport 7300 counter; }; }";
const STATEMENTS: &str = r"SELECT sum(calls), left(regexp_replace(query, '\s+', ' ', 'g'), 100) FROM pg_stat_statements
                           WHERE query NOT LIKE '%pg_stat_statements%' GROUP BY 2";

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Counter {
    RaftPackets,
    RaftEntries,
    /// Bytes that the broker sends to nodes, including its confirmations.
    BrokerBytes,
    MongoRequests,
    SqlStatements,
    NodesCpuMs,
    LeaderCpuMs,
    MongoCpuMs,
    BrokerCpuMs,
    PostgresCpuMs,
    MongoCommand(String),
    SqlStatement(String),
}

pub type Counts = BTreeMap<Counter, f64>;

/// The values of the counters at one time.
pub struct Reading {
    pub at: Instant,
    totals: Counts,
}

impl Reading {
    pub async fn take(lab: &TestCluster, api: &Api) -> Result<Self> {
        let mut totals = Counts::from([(Counter::RaftEntries, raft_entries(api).await?)]);
        let leader = eventually("a leader", RETRY_TIMEOUT, || lab.leader(api)).await;
        let (at, processes) = (Instant::now(), processes()?);
        let cpu = |pid: Option<u32>| pid.map_or(0.0, |pid| cpu_millis(&processes, pid));
        totals.extend([
            (Counter::NodesCpuMs, lab.nodes.iter().map(|node| cpu(node.pid())).sum::<f64>()),
            (Counter::LeaderCpuMs, cpu(lab.nodes[leader].pid())),
            (Counter::MongoCpuMs, cpu(lab.mongo.members[0].process.pid())),
            (Counter::BrokerCpuMs, cpu(lab.rabbit.brokers[0].process.pid())),
            (Counter::PostgresCpuMs, cpu(lab.postgres.process.pid())),
        ]);
        let port = format!(":{}", lab.rabbit.brokers[0].port);
        let sockets = run("ss", &["-tin", "state", "established", "sport", "=", &port])?;
        totals.insert(Counter::BrokerBytes, sum_after(&sockets, "bytes_acked:")?);

        let status = lab.mongo.members[0].command(doc! {"serverStatus": 1})?;
        totals.insert(Counter::MongoRequests, status.get_document("network")?.get_i64("numRequests")? as f64);
        for (name, command) in status.get_document("metrics")?.get_document("commands")? {
            if let Some(total) = command.as_document().and_then(|command| command.get_i64("total").ok()) {
                totals.insert(Counter::MongoCommand(name.clone()), total as f64);
            }
        }
        for (calls, text) in lab.postgres.query(STATEMENTS)?.lines().filter_map(|row| row.split_once('|')) {
            let calls: f64 = calls.parse()?;
            totals.insert(Counter::SqlStatement(text.to_owned()), calls);
            *totals.entry(Counter::SqlStatements).or_default() += calls;
        }
        Ok(Self { at, totals })
    }

    /// Returns the increase since `earlier` for each of `units`, less what the `idle` rates per second account for.
    pub fn since(&self, earlier: &Self, idle: &Counts, units: f64) -> Counts {
        let seconds = (self.at - earlier.at).as_secs_f64();
        let mut counts = self.totals.clone();
        for (counter, value) in &mut counts {
            let of = |counts: &Counts| counts.get(counter).copied().unwrap_or(0.0);
            *value = (*value - of(&earlier.totals) - of(idle) * seconds) / units;
        }
        counts
    }
}

pub async fn raft_entries(api: &Api) -> Result<f64> {
    let status = eventually("the status", RETRY_TIMEOUT, || async { api.get("/v1/cluster/status").await.ok() }).await;
    status["last_index"].as_f64().context("the status has no last index")
}

/// Counts the packets between all nodes for some time, and returns their number per second.
pub async fn raft_packet_rate(lab: &TestCluster, time: Duration) -> Result<f64> {
    let nft = |node, command| run("ip", &["netns", "exec", &lab.network.link(node).namespace, "nft", command]);
    let mut starts = Vec::new();
    for node in 0..lab.nodes.len() {
        nft(node, PACKET_RULES)?;
        starts.push(Instant::now());
    }
    tokio::time::sleep(time).await;
    let mut rate = 0.0;
    for (node, start) in starts.into_iter().enumerate() {
        rate += sum_after(&nft(node, "list table ip scale")?, "packets ")? / start.elapsed().as_secs_f64();
    }
    Ok(rate)
}

/// Adds up the numbers that follow a label in a program's output.
fn sum_after(output: &str, label: &str) -> Result<f64> {
    let numbers = output.split(label).skip(1).filter_map(|rest| rest.split_whitespace().next()?.parse::<f64>().ok());
    numbers.reduce(|sum, number| sum + number).with_context(|| format!("no '{label}' in: {output}"))
}

/// Returns the CPU time that the nodes and their servers have used.
pub fn total_cpu_millis(lab: &TestCluster) -> Result<f64> {
    let servers = [lab.mongo.members[0].process.pid(), lab.rabbit.brokers[0].process.pid(), lab.postgres.process.pid()];
    let (pids, processes) = (lab.nodes.iter().map(|node| node.pid()).chain(servers), processes()?);
    Ok(pids.flatten().map(|pid| cpu_millis(&processes, pid)).sum())
}

struct Process {
    pid: u32,
    parent: u32,
    /// Includes the children that have ended.
    cpu_millis: f64,
}

fn processes() -> Result<Vec<Process>> {
    let read = |entry: std::fs::DirEntry| {
        let pid = entry.file_name().to_str()?.parse().ok()?;
        let stat = std::fs::read_to_string(entry.path().join("stat")).ok()?;
        // The name of the program may contain spaces. The times are in hundredths of a second.
        let fields: Vec<&str> = stat.rsplit(')').next()?.split_whitespace().collect();
        let hundredths: f64 = fields.get(11..15)?.iter().filter_map(|field| field.parse::<f64>().ok()).sum();
        Some(Process { pid, parent: fields[1].parse().ok()?, cpu_millis: hundredths * 10.0 })
    };
    Ok(std::fs::read_dir("/proc")?.flatten().filter_map(read).collect())
}

/// Returns the CPU time of a process and its descendants.
fn cpu_millis(processes: &[Process], pid: u32) -> f64 {
    let own = processes.iter().find(|process| process.pid == pid).map_or(0.0, |process| process.cpu_millis);
    let children = processes.iter().filter(|process| process.parent == pid);
    own + children.map(|child| cpu_millis(processes, child.pid)).sum::<f64>()
}
