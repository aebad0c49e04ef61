//! Steps on hosts, which outlive their node, against commands and scripts that don't. The two sides take turns.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use e2e::repo;
use serde_json::{Value, json};
use servers::Relay;
use test_support::sshd::Sshd;

use super::Bench;
use crate::client::Client;
use crate::cost::spread;
use crate::load::{number, one};
use crate::server::Server;
use crate::target;

const SCRIPT: &str = "#!/bin/bash\nuname\n";
const ROUND_TRIP: Duration = Duration::from_millis(200);
const DISTANT_STEPS: u32 = 10;
const HOSTS: usize = 200;
const FLEET_STEPS: u32 = 3;
const BATCH: usize = 50;
const MAX_RATIO_TO_COMMAND: f64 = 1.2;
/// The hosts share the node's cores here, so the elapsed time is mostly that of their shells.
const MAX_CPU_RATIO_TO_SCRIPT: f64 = 1.1;
const POLL_INTERVAL: Duration = Duration::from_millis(25);
/// Each poll costs the node CPU time, which would count against the side that takes longer.
const FLEET_POLL_INTERVAL: Duration = Duration::from_millis(250);

pub async fn run(bench: &Bench) -> Result<()> {
    let sshd = Sshd::listening("0.0.0.0").context("sshd isn't installed")?;
    let [key, known] = [sshd.key(), sshd.at("known_hosts")].map(|file| file.display().to_string());
    crate::packs::write(&bench.packs(), "far", &files())?;
    let (server, mut client) =
        bench.start_with(&[("SQUALL_SSH__KEY_FILE", &key), ("SQUALL_SSH__KNOWN_HOSTS", &known)]).await?;
    super::register(&mut client, "far").await?;
    let to_command = distant_host(&sshd, &mut client).await?;
    let to_script = fleet(&sshd, &server, &mut client).await?;
    target::require(
        to_command <= MAX_RATIO_TO_COMMAND,
        format!("a step took more than {MAX_RATIO_TO_COMMAND} times as long as a command"),
    )?;
    target::require(
        to_script <= MAX_CPU_RATIO_TO_SCRIPT,
        format!("steps cost the node more than {MAX_CPU_RATIO_TO_SCRIPT} times as much"),
    )?;
    Ok(())
}

/// Returns a pack whose workflows are named after the kind and the number of their steps.
fn files() -> Vec<(String, String)> {
    let kinds = [
        ("step", json!({"host": "{{ item }}", "run": SCRIPT})),
        ("command", json!({"action": "core.remote", "input": {"hosts": "{{ item }}", "cmd": "uname"}})),
        ("script", json!({"action": "far.script", "input": {"hosts": "{{ item }}"}})),
    ];
    let mut files = vec![
        ("pack.yaml".to_owned(), repo::manifest("far", "1.0.0", "edition: 2\n")),
        ("actions/script.sh".to_owned(), SCRIPT.to_owned()),
        (
            "actions/script.yaml".to_owned(),
            "{name: script, runner_type: remote-shell-script, entry_point: script.sh}".to_owned(),
        ),
    ];
    for (kind, step) in kinds {
        for count in [1, FLEET_STEPS, 1 + DISTANT_STEPS] {
            let steps = (0..count).map(|at| {
                let mut step = step.clone();
                step["name"] = format!("s{at}").into();
                step["for_each"] = "{{ hosts }}".into();
                step["batch"] = BATCH.into();
                step
            });
            let name = format!("{kind}{count}");
            let action =
                json!({"name": name, "parameters": {"hosts": {"type": "array"}}, "steps": Value::from_iter(steps)});
            files.push((format!("actions/{name}.yaml"), action.to_string()));
        }
    }
    files
}

async fn seconds(client: &mut Client, kind: &str, steps: u32, hosts: &[String]) -> Result<f64> {
    let pause = if hosts.len() > 1 { FLEET_POLL_INTERVAL } else { POLL_INTERVAL };
    let request = json!({"action": format!("far.{kind}{steps}"), "parameters": {"hosts": hosts}});
    Ok(one(client, &request, pause).await?.as_secs_f64())
}

/// Returns the time of a step on a kept connection, as a multiple of that of a command.
async fn distant_host(sshd: &Sshd, client: &mut Client) -> Result<f64> {
    let relay = Relay::start(format!("127.0.0.1:{}", sshd.port)).await?;
    relay.set_delay(ROUND_TRIP);
    let hosts = [format!("{}@{}", sshd.user, relay.address)];
    // The first step of a run logs in.
    let mut each = async |kind| {
        let later = seconds(client, kind, 1 + DISTANT_STEPS, &hosts).await? - seconds(client, kind, 1, &hosts).await?;
        anyhow::Ok(later / f64::from(DISTANT_STEPS))
    };
    let mut times = Vec::new();
    for _ in 0..rounds() {
        times.push([each("step").await?, each("command").await?]);
    }
    Ok(report(&format!("a step against core.remote, with a round trip of {} ms", ROUND_TRIP.as_millis()), &times))
}

/// Returns the node's CPU time for steps on many hosts, as a multiple of that for the same scripts without `durable`.
async fn fleet(sshd: &Sshd, server: &Server, client: &mut Client) -> Result<f64> {
    let host = |number| format!("{}@127.1.0.{}:{}", sshd.user, 1 + number, sshd.port);
    let hosts = Vec::from_iter((0..HOSTS).map(host));
    let mut each = async |kind| {
        let commands = sshd.commands();
        let cpu = server.cpu_time();
        let time = seconds(client, kind, FLEET_STEPS, &hosts).await?;
        ensure!(sshd.commands() - commands >= HOSTS * FLEET_STEPS as usize, "some hosts were missed");
        Ok((time, server.cpu_time().saturating_sub(cpu).as_secs_f64()))
    };
    let mut times = Vec::new();
    let mut cpu_times = Vec::new();
    for _ in 0..rounds() {
        let step = each("step").await?;
        let script = each("script").await?;
        times.push([step.0, script.0]);
        cpu_times.push([step.1, script.1]);
    }
    report(&format!("{FLEET_STEPS} steps on {HOSTS} hosts against scripts that end with their node"), &times);
    Ok(report("the node's CPU time for these steps", &cpu_times))
}

pub(super) fn rounds() -> usize {
    number("SQUALL_BENCH_ROUNDS", 3).max(1)
}

/// Prints and returns the median ratio of the first time of each round to the second.
pub(super) fn report(title: &str, times: &[[f64; 2]]) -> f64 {
    let [least, ratio, most] = spread(times.iter().map(|[ours, other]| ours / other));
    let [ours, other] = [0, 1].map(|side| spread(times.iter().map(|round| round[side]))[1]);
    println!("{title}: {ratio:.2} times ({least:.2} to {most:.2}; {ours:.2} s against {other:.2} s)");
    ratio
}
