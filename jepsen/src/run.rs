//! A run: workloads use an installation while nemeses break it, and then the checkers judge the recorded histories.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::Range;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::{Api, eventually};
use rand::rngs::StdRng;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use serde::{Deserialize, Serialize};
use tokio::task::block_in_place;

use crate::checker::alerts::AlertsRecord;
use crate::checker::restarts::Absence;
use crate::checker::restores::RestoreRecord;
use crate::checker::undone::AbandonedExecution;
use crate::checker::{Record, Violation, alerts, availability, restarts, restores, survival};
use crate::history::{Micros, RunClock};
use crate::installation::{Installation, NodePlace, becomes_ready};
use crate::monitoring::{Monitoring, Prometheus, abandoned_since, record_alerts};
use crate::nemesis::restore::restore;
use crate::nemesis::{Fault, FaultRecord, Nemesis, Target};
use crate::plan::{PlannedFault, Strike};
use crate::stalls::{Stall, StallObserver};
use crate::workload::{Results, RunContext, RunningWorkloads, WorkloadKind};

/// Probability that two faults happen at a time, if they break different things.
const MIXED: f64 = 0.25;
/// Time after which a node that isn't ready again counts as lost.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(120);
/// Time for the cluster to say which node leads; otherwise any node is hit.
const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Which faults happen.
#[derive(Debug, Clone)]
pub enum Schedule {
    /// Faults of these kinds begin by chance, for this time.
    ByChance { nemeses: Vec<Nemesis>, duration: Duration },
    /// Each entry once, in this order. The nemeses of an entry strike at the same time.
    InOrder(Vec<Vec<Nemesis>>),
    /// Exactly these.
    Replay(Vec<Strike>),
    /// None, for this time.
    Healthy(Duration),
}

#[derive(Debug, Clone)]
pub struct RunOptions {
    pub seed: u64,
    pub workloads: Vec<WorkloadKind>,
    pub schedule: Schedule,
    /// Time without faults at the beginning and at the end.
    pub calm_time: Duration,
    /// Time for which a fault lasts.
    pub fault_time: Range<Duration>,
    /// Time from the recovery to the next fault.
    pub pause_time: Range<Duration>,
    pub monitoring: Monitoring,
}

/// Everything that a run recorded. The checkers need nothing else.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RunRecord {
    pub seed: u64,
    pub began: Micros,
    pub ended: Micros,
    pub faults: Vec<FaultRecord>,
    /// The faults as they were planned, including one that couldn't be caused.
    #[serde(default)]
    pub strikes: Vec<Strike>,
    pub records: Vec<Record>,
    #[serde(default)]
    pub abandoned: Vec<AbandonedExecution>,
    /// `None` if the run had no monitoring.
    #[serde(default)]
    pub alerts: Option<AlertsRecord>,
    #[serde(default)]
    pub absences: Vec<Absence>,
    /// `None` if the run took no backup.
    #[serde(default)]
    pub restore: Option<RestoreRecord>,
    /// Reasons why something is missing here, such as a fault that couldn't be caused.
    pub problems: Vec<String>,
    pub stalls: Vec<Stall>,
    /// Set if the round ran without latency checks.
    #[serde(default)]
    pub ignores_times: bool,
    /// Panics that nodes reported in their logs.
    pub panics: Vec<String>,
    /// Log of each node, by its name. A report with violations has them as files.
    #[serde(skip)]
    pub logs: Vec<(String, String)>,
    /// Prometheus's database as a tar file, likewise.
    #[serde(skip)]
    pub metrics: Option<Vec<u8>>,
}

impl RunRecord {
    /// Returns all violations; with `ignore_times`, none that are only about how long something took.
    pub fn check(&self, ignore_times: bool) -> Vec<Violation> {
        let each = |guarantee: &'static str, texts: &[String]| {
            texts.iter().map(|text| Violation::new(guarantee, text.as_str(), Vec::new())).collect::<Vec<_>>()
        };
        let mut violations = each("runs-are-complete", &self.problems);
        if self.records.is_empty() {
            violations.push(Violation::new("workloads-have-results", "no workload has a record", Vec::new()));
        }
        violations.extend(each("nodes-never-panic", &self.panics));
        violations.extend(self.records.iter().flat_map(Record::check));
        violations.extend(availability::check(&self.faults, &self.records, &self.stalls, ignore_times));
        violations.extend(alerts::check(self, ignore_times));
        violations.extend(restarts::check(&self.faults, &self.absences));
        violations.extend(self.restore.iter().flat_map(restores::check));
        if !ignore_times {
            violations.extend(survival::check(self));
        }
        violations
    }
}

/// Runs the workloads while faults happen. Once they have begun, problems are part of the record, so that none is lost.
pub async fn run(installation: &mut dyn Installation, options: &RunOptions) -> Result<RunRecord> {
    let bases: Vec<String> = installation.nodes().into_iter().map(|node| node.base).collect();
    let is_monitored = options.monitoring != Monitoring::Off;
    let prometheus = is_monitored.then(|| block_in_place(|| Prometheus::start(&bases))).transpose()?;
    if options.workloads.contains(&WorkloadKind::Fleet) {
        installation.start_ssh_hosts().await?;
    }
    let context = connect(installation, options.seed).await?;
    let (clock, api) = (context.clock, context.api.clone());
    let stalls = StallObserver::start(clock);
    let began = clock.now();
    let workloads = RunningWorkloads::start(context, &options.workloads).await?;
    print_step(clock, "clients use the cluster");
    tokio::time::sleep(options.calm_time).await;
    let (mut strikes, mut faults) = (Vec::new(), Vec::new());
    let caused = async {
        if let Some(prometheus) = &prometheus {
            prometheus.until_scraping().await?;
        }
        cause_faults(installation, workloads.context(), options, &mut strikes, &mut faults).await
    };
    let caused = caused.await;
    tokio::time::sleep(options.calm_time).await;
    let ended = clock.now();
    print_step(clock, "the clients stop; wait until everything is complete");
    let Results { records, mut problems } = workloads.stop().await;
    problems.extend(caused.err().map(|error| format!("{error:#}")));
    let abandoned = abandoned_since(&api, began).await.unwrap_or_else(|error| {
        problems.push(format!("the abandoned executions can't be read: {error:#}"));
        Vec::new()
    });
    let mut alerts = None;
    if let Some(prometheus) = &prometheus {
        print_step(clock, "wait for the alerts");
        match record_alerts(prometheus, options.monitoring, clock, &abandoned).await {
            Ok(record) => alerts = Some(record),
            Err(error) => problems.push(format!("the alerts can't be read: {error:#}")),
        }
    }
    let metrics = block_in_place(|| prometheus.map(Prometheus::into_archive)).transpose().unwrap_or_else(|error| {
        problems.push(format!("the metrics can't be read: {error:#}"));
        None
    });
    let stalls = block_in_place(|| stalls.stop());
    let restore = restore_last_backup(installation, &faults, clock).await.unwrap_or_else(|error| {
        problems.push(format!("the restore can't be completed: {error:#}"));
        None
    });
    let logs = installation.logs().await.unwrap_or_else(|error| {
        problems.push(format!("the nodes' logs can't be read: {error:#}"));
        Vec::new()
    });
    let panics = logs.iter().flat_map(|(node, log)| panics(node, log)).collect();
    let absences = logs.iter().flat_map(|(node, log)| restarts::absences(node, log)).collect();
    print_step(clock, "check the history");
    Ok(RunRecord {
        seed: options.seed,
        began,
        ended,
        faults,
        strikes,
        records,
        abandoned,
        alerts,
        absences,
        restore,
        problems,
        stalls,
        ignores_times: false,
        panics,
        logs,
        metrics,
    })
}

/// Restores the run's last backup, if it has taken any and has lost no node.
async fn restore_last_backup(
    installation: &mut dyn Installation,
    faults: &[FaultRecord],
    clock: RunClock,
) -> Result<Option<RestoreRecord>> {
    if !is_whole(faults) || !faults.iter().any(|record| matches!(record.fault, Fault::Backup { .. })) {
        return Ok(None);
    }
    print_step(clock, "restore the last backup");
    let record = restore(installation, clock).await?;
    print_step(clock, format_args!("the restore had paused {} workflows", record.paused.len()));
    Ok(Some(record))
}

/// Prints what the run does now, with the time since its start.
fn print_step(clock: RunClock, step: impl Display) {
    let seconds = clock.elapsed().as_secs();
    println!("{:3}:{:02}  {step}", seconds / 60, seconds % 60);
}

/// Returns the panics in a node's log. The line after the place has the message.
fn panics(node: &str, log: &str) -> Vec<String> {
    let lines: Vec<&str> = log.lines().collect();
    let reports = lines.iter().enumerate().filter(|(_, line)| line.contains(" panicked at "));
    reports.map(|(at, line)| format!("{node}: {line} {}", lines.get(at + 1).unwrap_or(&""))).collect()
}

/// Logs in at the load balancer and at each node.
async fn connect(installation: &dyn Installation, seed: u64) -> Result<RunContext> {
    let (balancer, password) = (installation.balancer(), installation.password());
    let api = eventually("the administrator logs in", LOGIN_TIMEOUT, || async {
        Api::login(balancer, "st2admin", password).await.ok()
    })
    .await;
    let nodes = installation.nodes().iter().map(|node| api.at(&node.base)).collect();
    let ssh_hosts = installation.ssh_hosts().map(|started| started.hosts.clone()).unwrap_or_default();
    Ok(RunContext { ssh_hosts, ..RunContext::new(api, nodes, installation.shared(), seed) })
}

/// Causes faults until the time is over, a node is lost, or a fault can't be caused.
async fn cause_faults(
    installation: &mut dyn Installation,
    context: &RunContext,
    options: &RunOptions,
    strikes: &mut Vec<Strike>,
    faults: &mut Vec<FaultRecord>,
) -> Result<()> {
    let mut rng = StdRng::seed_from_u64(options.seed);
    let (began, nodes) = (Instant::now(), installation.nodes());
    while is_whole(faults) {
        let next = match &options.schedule {
            Schedule::ByChance { duration, .. } if began.elapsed() >= *duration => break,
            Schedule::ByChance { nemeses, .. } => {
                let possible = Vec::from_iter(nemeses.iter().copied().filter(|kind| kind.is_possible(installation)));
                ensure!(!possible.is_empty(), "this installation has nothing that {nemeses:?} could break");
                let chosen = choose_nemeses(&possible, faults, &mut rng);
                plan_strike(&nodes, context, options, &chosen, &mut rng).await
            }
            Schedule::InOrder(entries) => {
                let Some(nemeses) = entries.get(strikes.len()) else { break };
                plan_strike(&nodes, context, options, nemeses, &mut rng).await
            }
            Schedule::Replay(planned) => {
                let Some(next) = planned.get(strikes.len()) else { break };
                next.clone()
            }
            Schedule::Healthy(duration) => {
                tokio::time::sleep(*duration).await;
                break;
            }
        };
        strikes.push(next.clone());
        faults.extend(strike(installation, context, next).await?);
    }
    Ok(())
}

/// Chooses one fault of each nemesis, and the times.
async fn plan_strike(
    nodes: &[NodePlace],
    context: &RunContext,
    options: &RunOptions,
    nemeses: &[Nemesis],
    rng: &mut StdRng,
) -> Strike {
    let mut faults = Vec::new();
    for nemesis in nemeses {
        let victim = choose_victim(nodes, context, rng).await;
        let fault = nemesis.plan(nodes.len(), victim.node, rng);
        faults.push(PlannedFault { nemesis: nemesis.name(), fault, had_timers: victim.has_timers });
    }
    Strike { faults, duration: random_time(&options.fault_time, rng), pause: random_time(&options.pause_time, rng) }
}

/// Returns `true` if all nodes have recovered from the last fault. Without one of them, a cluster can't show what it
/// tolerates.
fn is_whole(faults: &[FaultRecord]) -> bool {
    faults.last().is_none_or(|fault| fault.recovered.is_some())
}

/// Causes the faults of a strike, heals them, and waits until the nodes have recovered. Heals what has begun
/// even if one of them can't be caused.
async fn strike(
    installation: &mut dyn Installation,
    context: &RunContext,
    planned: Strike,
) -> Result<Vec<FaultRecord>> {
    let (mut active, mut outcome) = (Vec::new(), Ok(()));
    let primary_host = installation.primary_host().await?;
    let is_alone = planned.faults.len() == 1;
    for PlannedFault { nemesis, fault, had_timers } in planned.faults {
        print_step(context.clock, format_args!("{nemesis}: {fault}"));
        let began = context.clock.now();
        let begun = fault.begin(installation).await.with_context(|| format!("{fault} can't be caused"));
        let effective = if fault.is_planned() { began } else { context.clock.now() };
        let record = FaultRecord {
            nemesis,
            is_alone,
            hit_primary: fault.hits_primary(primary_host),
            had_timers,
            fault,
            began,
            effective,
            healed: effective,
            recovered: None,
        };
        // A fault that failed may have begun in part.
        let (tools, failed) = begun.map_or_else(|error| (Vec::new(), Some(error)), |tools| (tools, None));
        active.push((record, tools));
        if let Some(error) = failed {
            outcome = Err(error);
            break;
        }
    }
    if outcome.is_ok() {
        tokio::time::sleep(planned.duration).await;
    }
    for (record, tools) in active.iter_mut().rev() {
        let ended = record.fault.end(installation, std::mem::take(tools)).await;
        // The first error is the cause of later ones.
        outcome = outcome.and(ended.with_context(|| format!("{} can't be healed", record.fault)));
    }
    let healed = context.clock.now();
    let recovered = all_ready(installation).await.then(|| context.clock.now());
    match recovered {
        Some(at) => {
            let seconds = (at - healed) as f64 / 1e6;
            print_step(context.clock, format_args!("healed; all nodes were ready after {seconds:.1} s"));
        }
        None => print_step(context.clock, "healed; but some node isn't ready again, which ends the faults"),
    }
    outcome?;
    tokio::time::sleep(planned.pause).await;
    Ok(active.into_iter().map(|(record, _)| FaultRecord { healed, recovered, ..record }).collect())
}

/// Chooses one of the kinds of fault that have been rarest so far, and sometimes another that breaks something else.
fn choose_nemeses(possible: &[Nemesis], earlier: &[FaultRecord], rng: &mut StdRng) -> Vec<Nemesis> {
    let mut chosen = possible.to_vec();
    chosen.shuffle(rng);
    chosen.sort_by_cached_key(|nemesis| earlier.iter().filter(|fault| fault.nemesis == nemesis.name()).count());
    chosen.truncate(2);
    let targets: BTreeSet<Target> = chosen.iter().filter_map(|nemesis| nemesis.target()).collect();
    if !rng.random_bool(MIXED) || targets.len() < 2 {
        chosen.truncate(1);
    }
    chosen.sort_by_key(|nemesis| nemesis.target());
    chosen
}

fn random_time(range: &Range<Duration>, rng: &mut StdRng) -> Duration {
    rng.random_range(range.clone())
}

/// A node that a fault may hit.
struct Victim {
    node: usize,
    has_timers: bool,
}

/// Chooses the leader, the node that fires timers, or any node. Always draws the same number of random numbers, so that
/// the choices after it don't depend on the cluster's state.
async fn choose_victim(nodes: &[NodePlace], context: &RunContext, rng: &mut StdRng) -> Victim {
    let (any, kind) = (rng.random_range(0..nodes.len()), rng.random_range(0..3));
    let answer = tokio::time::timeout(STATUS_TIMEOUT, context.api.get("/v1/cluster/status")).await;
    let Ok(Ok(status)) = answer else { return Victim { node: any, has_timers: false } };
    let position = |name: Option<&str>| nodes.iter().position(|node| Some(node.name.as_str()) == name);
    let duties = status["duties"].as_array().into_iter().flatten();
    let timers = position(duties.filter(|duty| duty["duty"] == "timers").find_map(|duty| duty["holder"].as_str()));
    let chosen = match kind {
        0 => None,
        1 => position(status["leader"].as_str()),
        _ => timers,
    };
    let node = chosen.unwrap_or(any);
    Victim { node, has_timers: timers == Some(node) }
}

/// Waits until all nodes are ready. Returns `false` if one of them is lost.
async fn all_ready(installation: &mut dyn Installation) -> bool {
    let end = Instant::now() + RECOVERY_TIMEOUT;
    for node in 0..installation.nodes().len() {
        if !becomes_ready(installation, node, end).await {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::checker::executions::ExecutionsRecord;
    use crate::checker::registers::{RegisterAnswer, RegisterCall, RegistersRecord};
    use crate::history::{Operation, Outcome};
    use crate::nemesis::Fault;

    #[test]
    fn record_is_read_as_it_was_written() {
        let list = Operation { client: 0, call: (), started: 1, ended: 2, outcome: Outcome::Ok(3) };
        let read = Operation {
            client: 0,
            call: ("a".to_owned(), RegisterCall::Read),
            started: 1,
            ended: 2,
            outcome: Outcome::Ok(RegisterAnswer::Value(None)),
        };
        let records = vec![
            Record::Executions(ExecutionsRecord { lists: vec![list], ..ExecutionsRecord::default() }),
            Record::Registers(RegistersRecord { calls: vec![read] }),
        ];
        let run = RunRecord { seed: 7, records, ..RunRecord::default() };
        let written = serde_json::to_string(&run).unwrap();
        let read: RunRecord = serde_json::from_str(&written).unwrap();
        assert_eq!(serde_json::to_string(&read).unwrap(), written);
    }

    #[test]
    fn each_kind_of_fault_occurs_before_any_is_repeated() {
        let killed = FaultRecord {
            nemesis: Nemesis::Kill.name(),
            fault: Fault::Kill { node: 0 },
            began: 0,
            effective: 0,
            healed: 0,
            recovered: None,
            is_alone: true,
            hit_primary: false,
            had_timers: false,
        };
        let possible = [Nemesis::Kill, Nemesis::PartitionNode];
        for seed in 0..20 {
            let chosen = choose_nemeses(&possible, std::slice::from_ref(&killed), &mut StdRng::seed_from_u64(seed));
            assert!(chosen.contains(&Nemesis::PartitionNode), "seed {seed}");
        }
    }

    #[test]
    fn panics_and_missing_records_are_violations() {
        let log = "ready\nthread 'main' panicked at src/a.rs:1:2:\nno value\nnote: run with RUST_BACKTRACE\n";
        let panics = panics("n1", log);
        assert_eq!(panics, ["n1: thread 'main' panicked at src/a.rs:1:2: no value"]);
        let run = RunRecord { panics, problems: vec!["no answer".to_owned()], ..RunRecord::default() };
        let found: Vec<String> = run.check(true).into_iter().map(|violation| violation.guarantee).collect();
        assert_eq!(found, ["runs-are-complete", "workloads-have-results", "nodes-never-panic"]);
    }
}
