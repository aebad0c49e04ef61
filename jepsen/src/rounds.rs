//! Rounds: each starts a new cluster, breaks it for some minutes, and writes a report.

use std::fs;
use std::panic::AssertUnwindSafe;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::ValueEnum;
use futures::FutureExt;
use jepsen::checker::Violation;
use jepsen::installation::Installation;
use jepsen::installation::hosts::Hosts;
use jepsen::installation::namespaces::Namespaces;
use jepsen::monitoring::Monitoring;
use jepsen::nemesis::Nemesis;
use jepsen::plan::{self, Plan};
use jepsen::report;
use jepsen::results::{self, Run};
use jepsen::run::{RunOptions, RunRecord, Schedule, run as run_round};
use jepsen::summary::Summary;
use jepsen::test_cluster::{Backend, TestClusterOptions};
use jepsen::tested_build::Build;
use jepsen::workload::WorkloadKind;
use tokio::task::block_in_place;

use crate::arguments::{Place, RunArguments, names};
use crate::show;

const DISK_SIZE: &str = "200m";

/// Returns all workloads, except for four in an upgrade: oversized input kills nodes of earlier releases, and these may
/// lack flow control, waits, cleanup and hosts. Floods need few slots.
fn default_workloads(arguments: &RunArguments) -> Vec<WorkloadKind> {
    let is_safe = |kind: &WorkloadKind| {
        !matches!(
            kind,
            WorkloadKind::Oversized | WorkloadKind::Storms | WorkloadKind::Rollouts | WorkloadKind::HostLocks
        ) || arguments.former_bin_dir.is_none()
    };
    let is_useful = |kind: &WorkloadKind| *kind != WorkloadKind::Floods || arguments.slots.is_some();
    // Up to 0.5.0, scripts end with their node, and runs have no table. Booted hosts have no SSH hosts beside them.
    let has_fleet = arguments.former_bin_dir.is_none() && arguments.on == Place::Namespaces;
    let is_possible = |kind: &WorkloadKind| *kind != WorkloadKind::Fleet || has_fleet;
    WorkloadKind::value_variants().iter().copied().filter(is_safe).filter(is_useful).filter(is_possible).collect()
}

/// Returns the faults of a round. An upgrade has by default only those that former releases withstand.
fn schedule(arguments: &RunArguments, duration: Duration) -> Schedule {
    if arguments.healthy {
        return Schedule::Healthy(duration);
    }
    let is_safe = |nemesis: &Nemesis| !nemesis.needs_current_release() || arguments.former_bin_dir.is_none();
    let all: Vec<Nemesis> = Nemesis::value_variants().iter().copied().filter(is_safe).collect();
    Schedule::ByChance { nemeses: chosen(&arguments.nemeses, &all), duration }
}

/// Returns the option without which a nemesis has nothing to break, if it is missing.
fn missing_option(nemesis: Nemesis, arguments: &RunArguments, coordinators: &[Backend]) -> Option<&'static str> {
    let has_fleet = chosen(&arguments.workloads, &default_workloads(arguments)).contains(&WorkloadKind::Fleet);
    match nemesis {
        Nemesis::Redis if !coordinators.contains(&Backend::Redis) => Some("--coordinators redis"),
        Nemesis::Zookeeper if !coordinators.contains(&Backend::ZooKeeper) => Some("--coordinators zookeeper"),
        _ if nemesis.needs_ssh_hosts() && !has_fleet => Some("--workloads fleet"),
        _ => None,
    }
}

fn check_nemeses(arguments: &RunArguments) -> Result<()> {
    for &nemesis in &arguments.nemeses {
        if let Some(option) = missing_option(nemesis, arguments, &arguments.coordinators) {
            bail!("the nemesis {} needs {option}", nemesis.name());
        }
    }
    Ok(())
}

pub fn options(arguments: &RunArguments, seed: u64, schedule: Schedule) -> RunOptions {
    RunOptions {
        seed,
        workloads: chosen(&arguments.workloads, &default_workloads(arguments)),
        schedule,
        calm_time: Duration::from_secs(5),
        fault_time: Duration::from_secs(2)..Duration::from_secs(15),
        pause_time: Duration::from_secs(1)..Duration::from_secs(6),
        // The rules need the metrics of the current release.
        monitoring: if arguments.former_bin_dir.is_some() { Monitoring::Off } else { Monitoring::UntilQuiet },
    }
}

/// Returns the number of violations in all rounds, and of rounds that failed. A failed round doesn't end a long run.
pub async fn run(arguments: &RunArguments) -> Result<usize> {
    check_nemeses(arguments)?;
    let first_seed = arguments.seed.unwrap_or_else(|| u64::from(rand::random::<u32>()));
    let program = match arguments.on {
        Place::Namespaces => bin_dir(arguments)?.join("squall"),
        Place::Hosts => Hosts::program().await?,
    };
    let build = block_in_place(|| Build::of(&program))?;
    let mut run = Run::begin(command(arguments, first_seed, arguments.minutes, &arguments.coordinators), build);
    fs::create_dir_all(&arguments.out)
        .with_context(|| format!("can't create {}. The lab needs root", arguments.out.display()))?;
    let summary = arguments.out.join("summary.md");
    let rounds = arguments.minutes.div_ceil(arguments.round_minutes);
    let (mut minutes, mut problems) = (arguments.minutes, 0);
    for round in 0.. {
        let length = minutes.min(arguments.round_minutes);
        if length == 0 {
            break;
        }
        minutes -= length;
        let coordinator = arguments.coordinators[round % arguments.coordinators.len()];
        let seed = first_seed.wrapping_add(round as u64);
        let options = options(arguments, seed, schedule(arguments, Duration::from_secs(60 * length)));
        let dir = arguments.out.join(format!("seed-{seed}"));
        let command = command(arguments, options.seed, length, &[coordinator]);
        let kind = if arguments.healthy { "without" } else { "of" };
        println!("Round {} of {rounds}: {length} min {kind} faults, seed {}", round + 1, options.seed);
        let round = Box::pin(run_one(arguments, &options, coordinator, &command, &dir, &mut run.summary));
        match AssertUnwindSafe(round).catch_unwind().await {
            Ok(Ok(violations)) => problems += violations.len(),
            Ok(Err(error)) => {
                println!("  FAILED      {error:#}\n  repeat      {command}\n");
                problems += 1;
            }
            // The panic has been printed.
            Err(_) => {
                println!("  FAILED      see above\n  repeat      {command}\n");
                problems += 1;
            }
        }
        // After each round, because a long run may be interrupted.
        run.save(&arguments.out)?;
        fs::write(&summary, results::to_markdown(std::slice::from_ref(&run)))?;
    }
    println!("All rounds\n  faults      {}\n  problems    {problems}", run.summary.faults());
    let unused = Vec::from_iter(arguments.nemeses.iter().copied().filter(|kind| !run.summary.has_fault(&kind.name())));
    if !unused.is_empty() {
        println!("  NOT TESTED  {}: the time was too short, or this installation has nothing for them", names(&unused));
    }
    println!("  table       {}", summary.display());
    Ok(problems)
}

/// Runs a round, writes its report to `dir`, and returns its violations.
pub async fn run_one(
    arguments: &RunArguments,
    options: &RunOptions,
    coordinator: Backend,
    command: &str,
    dir: &Path,
    summary: &mut Summary,
) -> Result<Vec<Violation>> {
    println!("        get the cluster ready");
    let mut installation = installation(arguments, coordinator).await?;
    let record = match run_round(&mut *installation, options).await {
        Ok(record) => RunRecord { ignores_times: arguments.ignore_times, ..record },
        Err(error) => {
            report::write_logs(&installation.logs().await?, dir)?;
            return Err(error);
        }
    };
    let found = block_in_place(|| record.check(arguments.ignore_times));
    let page = report::write(&record, &found, command, dir)?;
    let violated = found.iter().map(|violation| violation.guarantee.clone()).collect();
    let plan = Plan { command: command.to_owned(), violated, strikes: record.strikes.clone() };
    fs::write(dir.join(plan::FILE), serde_json::to_vec_pretty(&plan)?)?;
    show(&found);
    println!("  faults      {}\n  violations  {}", record.faults.len(), found.len());
    println!("  report      {}\n  repeat      {command}", page.display());
    println!("  replay      squall-jepsen replay {}\n", dir.join(plan::FILE).display());
    summary.add(&record, &found);
    if !arguments.ignore_times {
        summary.add_times(&record);
    }
    Ok(found)
}

/// Returns the given values, or all if none are given.
fn chosen<T: Clone>(given: &[T], all: &[T]) -> Vec<T> {
    if given.is_empty() { all.to_vec() } else { given.to_vec() }
}

/// Returns the command that repeats these rounds.
fn command(arguments: &RunArguments, seed: u64, minutes: u64, coordinators: &[Backend]) -> String {
    let mut command = format!(
        "squall-jepsen run --on {} --nodes {} --brokers {} --seed {seed} --minutes {minutes} --round-minutes {} \
         --coordinators {}",
        names(&[arguments.on]),
        arguments.nodes,
        arguments.brokers,
        arguments.round_minutes,
        names(coordinators)
    );
    let mut nemeses = arguments.nemeses.clone();
    nemeses.retain(|nemesis| missing_option(*nemesis, arguments, coordinators).is_none());
    let nemeses = chosen(&nemeses, &arguments.nemeses);
    for (option, chosen) in [("workloads", names(&arguments.workloads)), ("nemeses", names(&nemeses))] {
        if !chosen.is_empty() {
            command += &format!(" --{option} {chosen}");
        }
    }
    if arguments.shards > 0 {
        command += &format!(" --shards {}", arguments.shards);
    }
    if let Some(slots) = arguments.slots {
        command += &format!(" --slots {slots}");
    }
    if arguments.healthy {
        command += " --healthy";
    }
    if arguments.former_bin_dir.is_some() {
        command += " --former-bin-dir DIR";
    }
    if arguments.ignore_times {
        command += " --ignore-times";
    }
    command
}

/// Starts a new cluster, or connects to the one on the lab's hosts.
async fn installation(arguments: &RunArguments, coordinator: Backend) -> Result<Box<dyn Installation>> {
    if arguments.on == Place::Hosts {
        return Ok(Box::new(Hosts::attach().await?));
    }
    let bin_dir = bin_dir(arguments)?;
    let mut cluster = TestClusterOptions {
        nodes: arguments.nodes.into(),
        mongo_members: 3,
        mongo_shards: arguments.shards.into(),
        brokers: arguments.brokers.into(),
        // Releases before 0.3.0 can't read a URL with several hosts.
        postgres_standbys: if arguments.former_bin_dir.is_some() { 0 } else { 2 },
        backend: coordinator,
        // Longer than the load balancer needs to notice that a node is about to stop.
        config: vec![("node", "stop_delay = \"2s\"".to_owned())],
        bin_dir: Some(arguments.former_bin_dir.clone().unwrap_or_else(|| bin_dir.clone())),
        disk_size: Some(DISK_SIZE.to_owned()),
        has_own_clocks: arguments.nemeses.is_empty() || arguments.nemeses.contains(&Nemesis::Clock),
        ..TestClusterOptions::default()
    };
    cluster.config.extend(arguments.slots.map(|slots| ("runners", format!("max_concurrent = {slots}"))));
    let started = Namespaces::start(cluster, Some(bin_dir)).await?;
    Ok(Box::new(started.context("a cluster can't be started here, for the reason above")?))
}

fn bin_dir(arguments: &RunArguments) -> Result<PathBuf> {
    if let Some(dir) = &arguments.bin_dir {
        return Ok(dir.clone());
    }
    Ok(std::env::current_exe()?.parent().context("this program has no directory")?.to_owned())
}
