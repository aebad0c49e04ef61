//! A realistic installation, and one with ten times its rules, schedules and history.
//!
//! `SQUALL_BENCH_PERCENT` scales these three, the repetitions and the idle time.

mod content;
mod history;
mod targets;
mod workload;

use std::time::Duration;

use anyhow::Result;

use self::targets::Targets;
use self::workload::{PAGES, Workload};
use super::Bench;
use crate::load::number;
use crate::stats::Samples;

const PACKS: usize = 30;
const TEAMS: usize = 20;
const GROWTH: usize = 10;
/// A debug build only shows that the measurement works.
const DEFAULT_PERCENT: usize = if cfg!(debug_assertions) { 5 } else { 100 };

#[derive(Clone, Copy)]
struct Size {
    rules: usize,
    schedules: usize,
    executions: usize,
    repeats: usize,
    /// At full scale, it includes each task that runs once a minute.
    idle_time: Duration,
}

impl Size {
    fn new(percent: usize, factor: usize) -> Self {
        let scaled = |full: usize| (full * percent).div_ceil(100);
        Self {
            rules: scaled(1_000).max(PACKS) * factor,
            schedules: scaled(200) * factor,
            executions: scaled(50_000) * factor,
            repeats: scaled(600).max(PACKS),
            idle_time: Duration::from_secs(scaled(60) as u64),
        }
    }
}

/// Milliseconds of the node's CPU time for each kind of work.
type Costs = Vec<(&'static str, f64)>;

pub async fn run(bench: &Bench) -> Result<()> {
    let percent = number("SQUALL_BENCH_PERCENT", DEFAULT_PERCENT).max(1);
    let targets = Targets::start().await?;
    let usual = measure(bench, &targets, Size::new(percent, 1)).await?;
    let large = measure(bench, &targets, Size::new(percent, GROWTH)).await?;
    for ((work, usual), (_, large)) in usual.into_iter().zip(large) {
        println!(
            "installation at {percent} %, {work}: {usual:.2} ms of the node's CPU time, {large:.2} ms at {GROWTH} times \
             the size; {:.2} times",
            large / usual
        );
    }
    println!("target for an alert: at most 2 times");
    Ok(())
}

async fn measure(parent: &Bench, targets: &Targets, size: Size) -> Result<Costs> {
    let data = tempfile::tempdir_in(parent.data.path())?;
    let bench = Bench { bin_dir: parent.bin_dir.clone(), data, limits: parent.limits };
    content::write_packs(&bench.packs(), targets)?;
    history::create(&bench, targets, size).await?;
    let mut workload = Workload::start(&bench, targets, size).await?;

    let mut costs = vec![("an alert", workload.alerts(size.repeats).await?)];
    for (work, action) in content::REQUESTED_ACTIONS {
        costs.push((work, workload.executions(action, size.repeats / 5).await?));
    }
    for (work, path) in PAGES {
        costs.push((work, workload.page(path, size.repeats.div_ceil(100)).await?));
    }
    costs.push(("a round of the mix", workload.mix(size.repeats / 5).await?));
    costs.push(("a second without requests", workload.idle(size.idle_time).await));
    costs.push(("an alert after that pause", workload.alerts(PACKS).await?));

    let (mut alerts, mut shells) = (Samples::default(), Samples::default());
    for _ in 0..size.repeats / 2 {
        alerts.add(workload.lone_alert().await?);
        shells.add(targets.start_bare_command().await?);
    }
    workload.check().await?;
    println!(
        "alert to started command, {} rules, {} schedules, {} executions: {}; a bare shell: {}; peak {:.0} MB",
        size.rules,
        size.schedules,
        size.executions,
        alerts.summary(),
        shells.summary(),
        workload.server.peak_mb()
    );
    Ok(costs)
}
