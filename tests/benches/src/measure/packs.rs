//! Costs of packs: Python actions with large imports, and idle sensors.

use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use serde_json::json;

use super::Bench;
use crate::load::one;
use crate::stats::Samples;

const RUNS: usize = 300;
const FRESH: usize = 30;
const SENSORS: usize = 50;
const INSTALL_TIMEOUT: Duration = Duration::from_secs(300);

/// Measures a warm Python action that imports `requests` and `yaml`, and new interpreters that do the same.
pub async fn python(bench: &Bench) -> Result<()> {
    let (_server, mut client) = bench.start().await?;
    let files = [
        ("requirements.txt", "requests\npyyaml\n"),
        ("actions/heavy.py", include_str!("../../packs/heavy/heavy.py")),
        ("actions/heavy.yaml", include_str!("../../packs/heavy/heavy.yaml")),
    ];
    bench.add_pack(&mut client, "heavy", &files).await?;
    let setup = json!({"action": "packs.setup_virtualenv", "parameters": {"packs": ["heavy"]}});
    let took = one(&mut client, &setup, Duration::ZERO).await?;
    println!("virtualenv with requests and yaml: {:.1} s", took.as_secs_f64());
    let request = json!({"action": "heavy.heavy"});
    for _ in 0..20 {
        one(&mut client, &request, Duration::ZERO).await?;
    }
    let interpreter = bench.data.path().join("virtualenvs/heavy/bin/python");
    let (mut warm, mut fresh) = (Samples::default(), Samples::default());
    for run in 0..RUNS {
        warm.add(one(&mut client, &request, Duration::ZERO).await?);
        if run % (RUNS / FRESH) == 0 {
            fresh.add(import(interpreter.clone()).await?);
        }
    }
    let share = bench.limits.python.share_of_median(warm.percentile(50.0));
    println!("Python action importing requests and yaml, warm: {}; {share}", warm.summary());
    println!("a fresh interpreter that imports them: {}", fresh.summary());
    Ok(())
}

async fn import(interpreter: PathBuf) -> Result<Duration> {
    tokio::task::spawn_blocking(move || {
        let begin = Instant::now();
        let status = Command::new(&interpreter).args(["-c", "import requests, yaml"]).status();
        ensure!(status?.success(), "{} can't import them", interpreter.display());
        Ok(begin.elapsed())
    })
    .await?
}

/// Measures the memory of a node with many idle polling sensors, and how much they add to it.
pub async fn sensors(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start().await?;
    tokio::time::sleep(Duration::from_secs(5)).await;
    let before = proportional_mb(server.pid());
    // With the warm interpreter that the sensors are forked from.
    let processes = descendants(server.pid()).len() + 1;
    let (code, meta) = (include_str!("../../packs/idle/idle.py"), include_str!("../../packs/idle/idle.yaml"));
    let files = (0..SENSORS).flat_map(|n| {
        let own = |text: &str| text.replace("Idle", &format!("Idle{n}")).replace("idle.py", &format!("idle{n}.py"));
        [(format!("sensors/idle{n}.py"), own(code)), (format!("sensors/idle{n}.yaml"), own(meta))]
    });
    bench.add_pack(&mut client, "idle", &files.collect::<Vec<_>>()).await?;
    let begin = Instant::now();
    while descendants(server.pid()).len() < processes + SENSORS {
        ensure!(begin.elapsed() < INSTALL_TIMEOUT, "{} processes", descendants(server.pid()).len());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let all = begin.elapsed();
    tokio::time::sleep(Duration::from_secs(15)).await;
    let after = proportional_mb(server.pid());
    println!(
        "{SENSORS} idle polling sensors: all started after {:.1} s, {:.0} MB more than without ({:.0} MB, {} processes more)",
        all.as_secs_f64(),
        after - before,
        after,
        descendants(server.pid()).len().saturating_sub(processes),
    );
    Ok(())
}

/// Returns the ids of a process and of all its descendants.
pub(super) fn descendants(pid: u32) -> Vec<u32> {
    let mut found = vec![pid];
    let mut at = 0;
    while let Some(pid) = found.get(at).copied() {
        at += 1;
        let tasks = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
        for task in tasks {
            let children = std::fs::read_to_string(task.path().join("children")).unwrap_or_default();
            found.extend(children.split_whitespace().filter_map(|child| child.parse::<u32>().ok()));
        }
    }
    found
}

/// Returns the memory of a process and all its descendants in MB. Shared memory counts once (PSS).
fn proportional_mb(pid: u32) -> f64 {
    let of = |pid: &u32| {
        let text = std::fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).unwrap_or_default();
        let line = text.lines().find(|line| line.starts_with("Pss:")).map(str::to_owned);
        line.and_then(|line| line.split_whitespace().nth(1)?.parse::<f64>().ok()).unwrap_or(0.0)
    };
    descendants(pid).iter().map(of).sum::<f64>() * 1024.0 / 1e6
}
