//! CPU time of Python actions in many packs, with warm interpreters and without.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use super::Bench;
use crate::client::Client;
use crate::load::{number, one};
use crate::server::Server;

const PACKS: usize = 30;
/// Pauses between requests for an execution's status, which cost CPU time too.
const WARM_PAUSE: Duration = Duration::from_millis(30);
const COLD_PAUSE: Duration = Duration::from_millis(250);
/// Python's default, whatever this process has inherited.
const WRITES_BYTECODE: (&str, &str) = ("PYTHONDONTWRITEBYTECODE", "");

const METADATA: &str = "name: call\nrunner_type: python-script\nentry_point: call.py\n";
const IMPORTS: &str = "import requests, helpers";
const CLASS: &str = "from st2common.runners.base_action import Action
class Call(Action):
    def run(self):
        return helpers.add_1(1)
";

pub async fn run(bench: &Bench) -> Result<()> {
    let (server, mut client) = bench.start_with(&[WRITES_BYTECODE]).await?;
    add_packs(bench, &mut client).await?;
    warm(&server, &mut client).await?;
    drop(server);
    // Each interpreter that starts displaces the previous one.
    let (server, mut client) =
        bench.start_with(&[WRITES_BYTECODE, ("SQUALL_RUNNERS__PYTHON_WARM_MEMORY", "0")]).await?;
    cold(bench, &server, &mut client).await
}

/// Adds packs that each have a virtualenv, and a library of 1,000 lines.
async fn add_packs(bench: &Bench, client: &mut Client) -> Result<()> {
    let functions = Vec::from_iter((0..500).map(|n| format!("def add_{n}(value):\n    return value + {n}\n")));
    let files = [
        ("requirements.txt", "requests\n".to_owned()),
        ("actions/call.yaml", METADATA.to_owned()),
        ("actions/call.py", format!("{IMPORTS}\n{CLASS}")),
        ("actions/lib/helpers.py", functions.concat()),
    ];
    for pack in 0..PACKS {
        bench.add_pack(client, &format!("pack{pack}"), &files).await?;
    }
    one(client, &json!({"action": "packs.setup_virtualenv", "parameters": {"packs": ["pack0"]}}), COLD_PAUSE).await?;
    let virtualenvs = bench.data.path().join("virtualenvs");
    for pack in 1..PACKS {
        run_program(Path::new("cp"), &["-al", "pack0/.", &format!("pack{pack}")], &virtualenvs).await?;
    }
    Ok(())
}

async fn warm(server: &Server, client: &mut Client) -> Result<()> {
    let runs = scaled(20) * PACKS;
    in_turn(server, client, PACKS, 3 * PACKS, WARM_PAUSE).await?;
    let alone = in_turn(server, client, 1, runs, WARM_PAUSE).await?;
    let all = in_turn(server, client, PACKS, runs, WARM_PAUSE).await?;
    println!(
        "Python actions of {PACKS} packs in turn: {:.2} times the CPU time of one pack ({all:.1} and {alone:.1} ms)",
        all / alone
    );
    Ok(())
}

async fn cold(bench: &Bench, server: &Server, client: &mut Client) -> Result<()> {
    let python = bench.data.path().join("virtualenvs/pack0/bin/python");
    let library = bench.packs().join("pack0/actions/lib");
    let bare_millis = async || {
        let before = Usage::own()?.children_millis;
        run_program(&python, &["-c", IMPORTS], &library).await?;
        anyhow::Ok(Usage::own()?.children_millis - before)
    };
    in_turn(server, client, 2, 2, COLD_PAUSE).await?;
    bare_millis().await?;
    let (rounds, node_before) = (scaled(40), server.cpu_time());
    let (mut action, mut bare) = (0.0, 0.0);
    for _ in 0..rounds {
        action += in_turn(server, client, 2, 2, COLD_PAUSE).await? / rounds as f64;
        bare += bare_millis().await? / rounds as f64;
    }
    println!(
        "Python action that isn't warm: {:.2} times the CPU time of bare Python ({action:.0} and {bare:.0} ms; {:.0} ms in the node)",
        action / bare,
        server.cpu_millis_each(node_before, 2 * rounds as u64)
    );
    Ok(())
}

fn scaled(rounds: usize) -> usize {
    (rounds * number("SQUALL_BENCH_PERCENT", 100) / 100).max(1)
}

/// Runs the actions of the first packs in turn. Returns the CPU time for each in milliseconds, in all processes.
async fn in_turn(server: &Server, client: &mut Client, packs: usize, runs: usize, pause: Duration) -> Result<f64> {
    let before = tree_millis(server.pid())?;
    for pack in (0..packs).cycle().take(runs) {
        one(client, &json!({"action": format!("pack{pack}.call")}), pause).await?;
    }
    Ok((tree_millis(server.pid())? - before) / runs as f64)
}

async fn run_program(program: &Path, args: &[&str], directory: &Path) -> Result<()> {
    let mut command = Command::new(program);
    command.args(args).current_dir(directory).envs([WRITES_BYTECODE]);
    let status = tokio::task::spawn_blocking(move || command.status()).await??;
    ensure!(status.success(), "{} ended with {status}", program.display());
    Ok(())
}

/// The CPU time of a process.
struct Usage {
    pid: u32,
    parent: u32,
    own_millis: f64,
    /// That of the descendants which have been reaped.
    children_millis: f64,
}

impl Usage {
    fn own() -> Result<Self> {
        Self::read(std::process::id()).context("can't read this process's CPU time")
    }

    fn read(pid: u32) -> Option<Self> {
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let fields = Vec::from_iter(stat.rsplit_once(") ")?.1.split(' '));
        // By the numbers of proc(5). Times are in hundredths of a second.
        let field = |number: usize| fields.get(number - 3)?.parse::<u32>().ok();
        let millis = |user: usize| Some(10.0 * f64::from(field(user)? + field(user + 1)?));
        Some(Self { pid, parent: field(4)?, own_millis: millis(14)?, children_millis: millis(16)? })
    }
}

/// Returns the CPU time of a process and all its descendants.
fn tree_millis(root: u32) -> Result<f64> {
    let pids =
        std::fs::read_dir("/proc")?.flatten().filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
    let all = Vec::from_iter(pids.filter_map(Usage::read));
    let (mut pending, mut millis) = (Vec::from_iter(all.iter().filter(|usage| usage.pid == root)), 0.0);
    while let Some(usage) = pending.pop() {
        millis += usage.own_millis + usage.children_millis;
        pending.extend(all.iter().filter(|child| child.parent == usage.pid));
    }
    Ok(millis)
}
