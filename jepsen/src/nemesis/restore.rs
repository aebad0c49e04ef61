//! A backup under load, and its restore as the manual describes it.
//!
//! A restore discards work that the workloads' checkers expect to find. So the nemesis only takes the backup, and a run
//! restores its last one after the workloads have been recorded.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use e2e::Api;
use model::{Status, Timestamp};
use reqwest::Method;
use serde_json::{Value, json};
use tokio::task::block_in_place;
use tokio::time::sleep;

use super::restart::START_TIMEOUT;
use crate::checker::restores::{Backup, Decision, Executions, Listed, Observation, RestoreRecord, ids, root};
use crate::history::RunClock;
use crate::installation::{Installation, becomes_ready};
use crate::ledger::Ledger;
use crate::link::run;

/// Time in which the API must answer. The load balancer may not have noticed the end of the previous fault yet.
const API_TIMEOUT: Duration = Duration::from_secs(60);
/// Time in which restored executions must have got as far as they can, on a busy machine.
const SETTLING_TIMEOUT: Duration = Duration::from_secs(180);
/// Time in which a paused workflow may show that it isn't held. Squall compares its two databases every 10 seconds.
const OBSERVATION_TIME: Duration = Duration::from_secs(12);
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Size of a small disk that has room for the unpacked archive and the replaced data.
const DISK_SIZE: &str = "4g";
const ATTRIBUTES: &str = "id,status,parent,log,action.ref,runner.name,rule.ref,context.orquesta.task_name";

fn archive(installation: &dyn Installation) -> String {
    installation.shared().join("backup.tar.gz").display().to_string()
}

/// Returns the file with the [`Backup`] that describes the archive.
fn description(installation: &dyn Installation) -> PathBuf {
    installation.shared().join("backup.json")
}

/// Takes a backup on a node. It replaces the previous one.
pub async fn back_up(installation: &mut dyn Installation, node: usize) -> Result<()> {
    let api = log_in(installation.balancer(), installation.password()).await?;
    let before = list(&api).await?;
    installation.operate(node, &["backup", &archive(installation)]).await?;
    let after = list(&api).await?.into_keys().collect();
    Ok(tokio::fs::write(description(installation), serde_json::to_vec(&Backup { before, after })?).await?)
}

/// Restores the last backup and leaves the cluster to itself. Then resumes every other paused workflow, and cancels the rest.
pub async fn restore(installation: &mut dyn Installation, clock: RunClock) -> Result<RestoreRecord> {
    let backup = serde_json::from_slice(&tokio::fs::read(description(installation)).await?)?;
    let replaced = list(&log_in(installation.balancer(), installation.password()).await?).await?;
    let output = replace_data(installation).await?;
    let decisions = [Decision::Resume, Decision::ForceCancel].into_iter().cycle();
    let paused = paused_workflows(&output).map(str::to_owned).zip(decisions).collect();
    let ledgers = block_in_place(|| Ledgers::mark(installation.shared()))?;
    let mut record = RestoreRecord { backup, replaced, restored: clock.now(), paused, ..RestoreRecord::default() };
    start_nodes(installation).await?;

    let api = log_in(installation.balancer(), installation.password()).await?;
    until_interrupted_commands_end(&api, &record).await?;
    sleep(OBSERVATION_TIME).await;
    record.undecided = ledgers.observe(&api).await?;
    for (id, decision) in &record.paused {
        decide(&api, id, *decision).await?;
    }
    until_complete(&api, &record).await?;
    record.decided = ledgers.observe(&api).await?;
    Ok(record)
}

/// Returns the workflows that `squall restore` lists as paused. It lists other executions too.
fn paused_workflows(output: &str) -> impl Iterator<Item = &str> {
    let list = output.lines().skip_while(|line| !line.contains("whose outcome is unknown")).skip(1);
    list.take_while(|line| line.starts_with(' ')).flat_map(ids)
}

/// Stops all nodes, restores the archive, and returns the output of `squall restore`.
async fn replace_data(installation: &mut dyn Installation) -> Result<String> {
    let nodes = installation.nodes().len();
    for node in 0..nodes {
        installation.stop(node).await?;
        if let Some(disk) = installation.small_disk(node) {
            block_in_place(|| run("mount", &["-o", &format!("remount,size={DISK_SIZE}"), &disk.to_string_lossy()]))?;
        }
    }
    let archive = archive(installation);
    let output = installation.operate(0, &["restore", &archive]).await?;
    for node in 1..nodes {
        installation.operate(node, &["restore", &archive, "--files-only"]).await?;
    }
    Ok(output)
}

async fn start_nodes(installation: &mut dyn Installation) -> Result<()> {
    installation.boot(None).await?;
    for node in 0..installation.nodes().len() {
        let is_ready = becomes_ready(installation, node, Instant::now() + START_TIMEOUT).await;
        ensure!(is_ready, "node {node} isn't ready within {START_TIMEOUT:?} after the restore");
    }
    Ok(())
}

/// Waits until the commands that the archive shows as running have ended. Only then can a cleanup be due.
async fn until_interrupted_commands_end(api: &Api, record: &RestoreRecord) -> Result<()> {
    let end = Instant::now() + SETTLING_TIMEOUT;
    loop {
        let executions = list(api).await?;
        let mut running = record.open(&executions).filter(|(_, one)| one.is_command && one.status == Status::Running);
        let Some((id, _)) = running.find(|(id, one)| !record.has_started(id, one)) else { return Ok(()) };
        ensure!(Instant::now() < end, "execution {id} is still running {SETTLING_TIMEOUT:?} after the restore");
        sleep(CHECK_INTERVAL).await;
    }
}

/// Waits until the restored executions have completed, or the time is over. The workloads' clients have stopped, so
/// workflows that ask for an approval are canceled.
async fn until_complete(api: &Api, record: &RestoreRecord) -> Result<()> {
    let end = Instant::now() + SETTLING_TIMEOUT;
    loop {
        let executions = list(api).await?;
        if record.open(&executions).next().is_none() || Instant::now() > end {
            return Ok(());
        }
        for (id, _) in executions.iter().filter(|(_, execution)| execution.status == Status::Pending) {
            decide(api, root(&executions, id), Decision::ForceCancel).await?;
        }
        sleep(CHECK_INTERVAL).await;
    }
}

/// Requests a decision about a workflow, unless it has ended.
async fn decide(api: &Api, id: &str, decision: Decision) -> Result<()> {
    let path = format!("/v1/executions/{id}");
    let update = match decision {
        Decision::Resume => json!({"status": "resuming"}),
        Decision::ForceCancel => json!({"status": "canceled", "force": true}),
    };
    repeat(|| async {
        let status: Status = serde_json::from_value(api.get(&path).await?["status"].take())?;
        if !status.is_completed() {
            let reply = api.call(Method::PUT, &path, Some(&update)).await?;
            ensure!(reply.status == 200, "{update} is refused for {id}: {} {}", reply.status, reply.text);
        }
        Ok(())
    })
    .await
}

/// The ledgers of all workloads, with the numbers of entries that they had at the restore.
struct Ledgers(Vec<(Ledger, usize)>);

impl Ledgers {
    fn mark(shared: &Path) -> Result<Self> {
        let mut marked = Vec::new();
        for file in fs::read_dir(shared)? {
            let ledger = Ledger { path: file?.path() };
            if ledger.path.extension().is_some_and(|extension| extension == "ledger") {
                let count = ledger.entries()?.len();
                marked.push((ledger, count));
            }
        }
        Ok(Self(marked))
    }

    /// Reads the ledgers first, so that the list has the execution of each entry.
    async fn observe(&self, api: &Api) -> Result<Observation> {
        let mut entries = Vec::new();
        for (ledger, known) in &self.0 {
            entries.extend(block_in_place(|| ledger.entries())?.into_iter().skip(*known));
        }
        Ok(Observation { executions: list(api).await?, entries })
    }
}

async fn log_in(balancer: &str, password: &str) -> Result<Api> {
    repeat(|| Api::login(balancer, "st2admin", password)).await
}

async fn list(api: &Api) -> Result<Executions> {
    let path = format!("/v1/executions?limit=-1&include_attributes={ATTRIBUTES}");
    let found = repeat(|| api.get(&path)).await?;
    let mut executions = BTreeMap::new();
    for execution in found.as_array().context("no list of executions")? {
        let (id, listed) = parse(execution).with_context(|| format!("an incomplete execution: {execution}"))?;
        executions.insert(id, listed);
    }
    Ok(executions)
}

fn parse(execution: &Value) -> Option<(String, Listed)> {
    let runner = execution["runner"]["name"].as_str()?;
    let start = execution["log"].as_array()?.iter().rfind(|entry| entry["status"] == "running");
    let name =
        execution["context"]["orquesta"]["task_name"].as_str().or_else(|| execution["action"]["ref"].as_str())?;
    let listed = Listed {
        status: Status::parse(execution["status"].as_str()?)?,
        parent: execution["parent"].as_str().map(str::to_owned),
        name: name.to_owned(),
        is_command: runner.starts_with("local-") || runner.starts_with("remote-"),
        has_rule: execution["rule"]["ref"].is_string(),
        started: start
            .and_then(|entry| Timestamp::parse_lenient(entry["timestamp"].as_str()?))
            .map(Timestamp::as_micros),
    };
    Some((execution["id"].as_str()?.to_owned(), listed))
}

/// Repeats a call until it succeeds, or [`API_TIMEOUT`] is over.
async fn repeat<T, F: Future<Output = Result<T>>>(call: impl Fn() -> F) -> Result<T> {
    let end = Instant::now() + API_TIMEOUT;
    loop {
        match call().await {
            Err(_) if Instant::now() < end => sleep(CHECK_INTERVAL).await,
            outcome => return outcome,
        }
    }
}
